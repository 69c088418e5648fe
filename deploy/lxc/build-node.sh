#!/bin/sh
# install.sh runs this script on the node, in a copy of the repository. It builds the node package with the version $1 as
# the file $2. A node has no Node.js, so this repeats the layout of src/clients/ssh/node-package/deb.ts.
set -eu
umask 022

name=proxmox-watchdog-node
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
cd "$(dirname "$0")/../node"

install -D -m 755 $name "$root/usr/sbin/$name"
install -D -m 644 -t "$root/usr/lib/$name" lib/*
(cd systemd && find . -type f -exec install -D -m 644 {} "$root/usr/lib/systemd/system/{}" \;)
install -D -m 644 -t "$root/etc/apt/apt.conf.d" apt/*
install -D -m 644 -t "$root/usr/share/doc/$name" debian/copyright

install -D -m 755 -t "$root/DEBIAN" debian/postinst debian/prerm debian/postrm
sed -e "s/@VERSION@/$1/" -e "s/@INSTALLED_SIZE@/$(du -sk "$root/usr" | cut -f 1)/" \
  -e 's/@MAINTAINER@/The proxmox-watchdog authors <proxmox-watchdog@example.org>/' debian/control >"$root/DEBIAN/control"
dpkg-deb --root-owner-group -Zgzip --build "$root" "$2" >/dev/null
