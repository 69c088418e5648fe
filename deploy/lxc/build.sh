#!/bin/sh
# install.sh runs this script inside the container, in an unpacked copy of the repository. It builds the Debian package
# with the version $1, moves it to $2, and removes the copy and the build tools again.
set -eu

source=$(cd "$(dirname "$0")/../.." && pwd)
had_npm=$(command -v npm || true)
clean_up() {
  cd /
  rm -rf "$source"
  [ -n "$had_npm" ] || apt-get purge -qq -y --autoremove npm >/dev/null
  apt-get clean
}
trap clean_up EXIT

cd "$source"
echo 'Installing the build tools.'
[ -n "$had_npm" ] || apt-get install -qq -y --no-install-recommends npm ca-certificates >/dev/null
echo 'Building the package.'
# Debian's Node only runs npm. The build uses the Node version of the lock file, which npm downloads.
npm ci --ignore-scripts --include=dev --include=optional --no-fund --no-audit --loglevel=error --cache "$source/.cache/npm"
sh bin/node scripts/package-deb.ts --quick --version "$1" --output "$source/packages" >/dev/null
mv packages/proxmox-watchdog_*.deb "$2"
