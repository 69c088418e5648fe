#!/bin/sh
# install.sh runs this script inside the container, in an unpacked copy of the repository. It builds the Debian package
# with the version $1, moves it to $2, and removes the copy and the build tools again.
set -eu

source=$(cd "$(dirname "$0")/../.." && pwd)
had_npm=$(command -v npm || true)

# Shows the output of a command only if it fails. apt prints the errors of dpkg on its standard output.
quietly() {
  output=$("$@" 2>&1) && return
  printf '%s\n' "$output" "build.sh: $* ended with exit code $?." >&2
  return 1
}

clean_up() {
  cd /
  rm -rf "$source"
  [ -n "$had_npm" ] || quietly apt-get purge -qq -y --autoremove npm
  apt-get clean
}
trap clean_up EXIT

cd "$source"
echo 'Installing the build tools.'
[ -n "$had_npm" ] || quietly apt-get install -qq -y --no-install-recommends npm ca-certificates
# The Node of the lock file needs this library.
quietly apt-get install -qq -y --no-install-recommends libatomic1
echo 'Building the package.'
install_packages() {
  npm ci --ignore-scripts --include=dev --include=optional --no-fund --no-audit --loglevel=error --cache "$source/.cache/npm"
}
# npm silently omits the bundler's binary when it runs on the old Node of Debian 12. The first installation therefore
# only fetches the Node version pinned in the lock file, and the second one runs under that version. Debian keeps npm's
# modules in /usr/share/nodejs.
install_packages
mkdir -p .cache/bin
mv node_modules/node-linux-*/bin/node .cache/bin/
(export PATH="$source/.cache/bin:$PATH" NODE_PATH=/usr/share/nodejs NODE_NO_WARNINGS=1 && install_packages)
quietly sh bin/node scripts/package-deb.ts --quick --version "$1" --output "$source/packages"
mv packages/proxmox-watchdog_*.deb "$2"
