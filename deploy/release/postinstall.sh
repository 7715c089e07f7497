#!/bin/sh
# The package neither starts nor restarts the node. A node that starts before it is configured creates a cluster of its own. An
# automatic upgrade on all machines would stop all nodes at once.
set -e

# dpkg passes an action and the previous version. rpm passes the number of installed versions.
case "$1,${2:-}" in
configure, | 1,) advice="Edit /etc/spanlite/spanlite.yaml, and then run: systemctl enable --now spanlite" ;;
configure,* | [2-9],) advice="A running node keeps its release until you run, on one machine at a time: systemctl restart spanlite" ;;
*) exit 0 ;;
esac

if ! getent passwd spanlite >/dev/null; then
	useradd --system --user-group --home-dir /var/lib/spanlite --no-create-home --shell /usr/sbin/nologin spanlite
fi
# systemd would create this folder at the first start, but "spanlite restore" needs it earlier.
[ -d /var/lib/spanlite ] || install -d -o spanlite -g spanlite -m 700 /var/lib/spanlite

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
echo "$advice"
