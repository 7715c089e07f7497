#!/bin/sh
# Usage: deploy/debian/build.sh PROGRAM FOLDER
#
# Writes a Debian package with PROGRAM to FOLDER. "make deb" calls it. It needs Go and the packages dpkg-dev and binutils.
# DEB_VERSION replaces the version, and DEB_MAINTAINER the author of the last commit.
set -eu
umask 022
program=$(realpath "$1")
folder=$(realpath "$2")
cd "$(dirname "$0")/../.."

version=${DEB_VERSION:-$("$program" version | cut -d ' ' -f 2)}
maintainer=${DEB_MAINTAINER:-$(git log -1 --format='%an <%ae>')}
export SOURCE_DATE_EPOCH="${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/debian/spanlite
share=$root/usr/share
doc=$share/doc/spanlite

# write copies its input to a new file.
write() { install -D -m 644 /dev/stdin "$1"; }

install -D -s "$program" "$root/usr/bin/spanlite"
write "$root/lib/systemd/system/spanlite.service" <deploy/systemd/spanlite.service
write "$root/etc/spanlite/spanlite.yaml" <deploy/systemd/spanlite.yaml

"$program" man "$share/man/man1"
gzip -9n "$share"/man/man1/*
"$program" completion bash | write "$share/bash-completion/completions/spanlite"
"$program" completion zsh | write "$share/zsh/vendor-completions/_spanlite"
"$program" completion fish | write "$share/fish/vendor_completions.d/spanlite.fish"

write "$share/lintian/overrides/spanlite" <deploy/debian/lintian-overrides
write "$doc/copyright" <deploy/debian/copyright
install -m 644 docs/*.md docs/*.png "$doc"
gzip -9n <<END | write "$doc/changelog.gz"
spanlite ($version) unstable; urgency=medium

  * Package of release $version.

 -- $maintainer  $(date -R -u -d "@$SOURCE_DATE_EPOCH")
END

# The program contains its dependencies, so the package needs their licences.
deploy/licences.sh >"$work/licences"
gzip -9n <"$work/licences" | write "$doc/third-party-licences.gz"
write "$doc/NOTICE" <NOTICE

install -d "$root/DEBIAN"
install deploy/debian/postinst deploy/debian/prerm deploy/debian/postrm "$root/DEBIAN"
echo /etc/spanlite/spanlite.yaml >"$root/DEBIAN/conffiles"
(cd "$root" && find lib usr -type f | sort | xargs md5sum >DEBIAN/md5sums)
sed "s|@MAINTAINER@|$maintainer|" deploy/debian/control >"$work/debian/control"
gzip -d <"$doc/changelog.gz" >"$work/debian/changelog"

cd "$work"
dpkg-shlibdeps "$root/usr/bin/spanlite"
dpkg-gencontrol -P"$root"
dpkg-deb --root-owner-group -Zgzip --build "$root" "$folder"
