#!/bin/sh
# A removal stops the node, but an upgrade does not. dpkg passes the action, and rpm the number of versions that remain.
set -e
[ -d /run/systemd/system ] || exit 0

case "$1" in
remove) deb-systemd-invoke stop spanlite.service ;;
0) systemctl disable --now spanlite.service ;;
esac
