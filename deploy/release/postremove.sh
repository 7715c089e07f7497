#!/bin/sh
# A purge deletes the configuration and the logs. It keeps the data, and the user that owns them.
set -e

if [ "$1" = purge ]; then
	rm -rf /var/log/spanlite
	rm -f /etc/systemd/system/multi-user.target.wants/spanlite.service
	if [ -d /var/lib/spanlite ] && ! rmdir /var/lib/spanlite 2>/dev/null; then
		echo "The data in /var/lib/spanlite are kept."
	fi
fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
