#!/bin/bash
# Installs proxmox-watchdog in a small container. Review this script, then run it as root on a Proxmox VE 7.4 to 9 node.
# It creates one unprivileged container with one Debian package in it, and one API token. It installs the node
# package on the node only if you agree to that.
set -u -o pipefail

# A release sets this to the HTTPS URL of its .deb for amd64. The other packages and SHA256SUMS are in the same directory.
PACKAGE_URL=''
BUILD_MEMORY_MIB=1536
API_USER=watchdog@pve
TOKEN_FILE=/etc/proxmox-watchdog/new-token
NODE_PACKAGE=proxmox-watchdog-node
NODE_SETTINGS=/etc/default/$NODE_PACKAGE
# `setup --repairs-on` records the same repairs in the watchdog's configuration.
NODE_REPAIRS='NETWORK_RESCUE|CARD_RESET|SERVICE_RETRY|PANIC_REBOOT'

usage() {
  cat <<'END'
Usage: install.sh [options]

Creates a container on this Proxmox VE node, installs proxmox-watchdog in it,
creates its API token and continues with `proxmox-watchdog setup`.
It also offers a package that lets this node repair itself.
Run it again to upgrade that container, or to finish after a failure.
It asks for the address, and lets you change what it proposes.

  --package FILE     the .deb file or its HTTPS URL (default: that of this
                     script's release; without a release, the newest one next
                     to this script, or else one that is built in the
                     container from this copy of the repository)
  --node NAME        the node that will host the container
  --id ID            the container ID (default: the next free one)
  --name NAME        the container's host name (default: proxmox-watchdog)
  --storage NAME     the storage for its disk (default: the first local one)
  --bridge NAME      the network bridge (default: the default route's bridge)
  --vlan TAG         the VLAN tag (default: none)
  --address IP/LEN   IPv4 address with prefix length, or dhcp (default: dhcp)
  --gateway IP       the gateway (default: the node's gateway)
  --memory MIB       the memory size (default: 512)
  --disk GIB         the disk size (default: 4)
  --yes              use the defaults instead of prompting, install nothing on
                     the node, and print the setup command instead of running it
  --dry-run          print the commands instead of running them
  --help             show this help

Example:
  install.sh --yes --storage local-lvm --address 192.168.1.50/24
END
}

# Indented lines are commands, which could not be pasted if they were folded.
say() {
  local line
  while IFS='' read -r line; do
    if [[ $line == '  '* ]]; then printf '%s\n' "$line"; else fold -s -w 80 <<<"$line"; fi
  done <<<"$*"
}
die() {
  say "install.sh: $*" >&2
  exit 1
}

# --- Parse the options ---

package='' carrier='' id='' name='' storage='' bridge='' vlan='' address='' gateway='' memory='' disk='' yes='' dry_run=''
while (($# > 0)); do
  case $1 in
    --package | --node | --id | --name | --storage | --bridge | --vlan | --address | --gateway | --memory | --disk)
      [[ ${2:-} && $2 != --* ]] || die "$1 needs a value. See install.sh --help."
      option=${1#--}
      printf -v "${option/node/carrier}" %s "$2"
      shift 2
      ;;
    --yes) yes=1 && shift ;;
    --dry-run) dry_run=1 && shift ;;
    --help | -h) usage && exit ;;
    *) die "Unknown option $1. See install.sh --help." ;;
  esac
done

# Runs a command, or only prints it with --dry-run. Every command that changes something must use this.
run() {
  if [[ $dry_run ]]; then
    echo "+$(printf ' %q' "$@" | sed 's/\\,/,/g')"
  else
    "$@"
  fi
}

# Sets the variable named $1 from its option, or else by prompting with $2 and the default $3. The function $4 validates
# the value and prints an error message if it is invalid.
ask() {
  local -n value=$1
  local given=$value wrong
  while true; do
    [[ $value || $yes ]] || read -r -p "$(say "$2${3:+ [$3]}: ")" value || die 'No answer. Nothing was changed.'
    value=${value:-$3}
    wrong=$("$4" "$value")
    [[ $wrong ]] || return 0
    [[ ! $given && ! $yes ]] || die "$wrong"
    say "$wrong"
    value=''
  done
}

# Takes the arguments of `ask`, but prompts only if the default is invalid.
propose() {
  [[ ${!1} || $("$4" "$3") ]] || printf -v "$1" %s "$3"
  ask "$@"
}

# Takes the arguments of `ask`, and prompts with the present value as the default.
ask_again() {
  local present=${!1:-$3}
  printf -v "$1" %s ''
  ask "$1" "$2" "$present" "$4"
}

confirm() {
  local answer=''
  [[ $yes ]] || read -r -p 'Continue? [Y/n] ' answer || answer=n
  [[ ${answer:-y} == [Yy]* ]] || die 'Nothing was changed.'
}

# Asks the question $1, and succeeds if the answer is yes.
agrees() {
  local answer
  while true; do
    read -r -p "$1 [Y/n] " answer || die 'No answer. Nothing was changed.'
    case ${answer,,} in
      '' | y | yes) return 0 ;;
      n | no) return 1 ;;
      *) say 'Answer y or n.' ;;
    esac
  done
}

# The Proxmox API returns a list of flat objects. `api` prints one per line, and `field` extracts a field from each.
api() { pvesh get "$@" --output-format json | sed 's/},{/}\n{/g'; }
field() { sed -n "s/.*\"$1\":\"\{0,1\}\([^\",}]*\).*/\1/p"; }
# Succeeds if $1 is one of the lines of $2.
among() { [[ $'\n'$2$'\n' == *$'\n'"$1"$'\n'* ]]; }

# --- Check the prerequisites ---

command -v pveversion >/dev/null ||
  die 'This is not a Proxmox VE node. Run it on the node that will host the container.'
[[ $(id -u) == 0 ]] || die 'Only root can create containers. Run this script as root.'
[[ $yes || -t 0 ]] || die 'Cannot prompt without a terminal. Save the script and run it in a terminal, or pass --yes.'

node=$(uname -n)
node=${node%%.*}
arch=$(dpkg --print-architecture)
nodes=$(api /nodes | field node | sort) ||
  die 'Cannot get the list of nodes from Proxmox. Check:
  systemctl status pve-cluster'

# --- Find and verify the package ---

scratch=$(mktemp -d) || die 'Cannot create a temporary directory.'
trap 'rm -rf "$scratch"' EXIT

here=$(cd "$(dirname "$0")" && pwd)
# Prints where the file $1 of this script's release is. A copy next to the script saves the download.
locate_released() { [[ -f $here/$1 ]] && echo "$here/$1" || echo "${PACKAGE_URL%/*}/$1"; }

origin=$package is_release=''
if [[ ! $origin && $PACKAGE_URL ]]; then
  is_release=1
  origin=$(locate_released "$(basename "$PACKAGE_URL" _amd64.deb)_$arch.deb")
elif [[ ! $origin ]]; then
  origin=$(printf '%s\n' "$here"/proxmox-watchdog_*_"$arch".deb | sort -V | tail -n 1)
  [[ -f $origin ]] || origin=''
fi
repository=${here%/deploy/lxc}
[[ -f $repository/deploy/lxc/build.sh ]] || repository=''

# Saves the URL $1 in the scratch directory. wget's output is shown only if it fails, because it has long redirect addresses.
download() {
  local output
  output=$(wget -nv -O "$scratch/${1##*/}" "$1" 2>&1) && return
  echo "$output" >&2
  return 1
}

# Downloads $1 if it is a URL, checks that it is the package $2 for the architecture $3, and sets `verified` to the file
# and `verified_version` to its version. It fails if the package cannot be had, and exits if it is the wrong one.
verify_package() {
  local file=$1 sums expected is made_for
  if [[ $file == https://* ]]; then
    say "Downloading ${file##*/}."
    download "$file" && download "${file%/*}/SHA256SUMS" || return
    file=$scratch/${file##*/}
  fi
  [[ -f $file ]] || return
  verified=$(realpath "$file")

  sums=$(dirname "$verified")/SHA256SUMS
  if [[ -f $sums ]]; then
    expected=$(awk -v file="${verified##*/}" '{ sub(/^[*]?(\.\/)?/, "", $2) } $2 == file { print $1 }' "$sums")
    [[ $(sha256sum <"$verified") == "$expected  -" ]] ||
      die "$1 does not match its checksum in ${1%"${1##*/}"}SHA256SUMS. It is damaged or a different version. Download both files again."
  fi
  # shellcheck disable=SC2016
  read -r is verified_version made_for < <(dpkg-deb --show --showformat '${Package} ${Version} ${Architecture}\n' "$verified")
  [[ ${is:-} == "$2" ]] || die "$1 is not a $2 package."
  [[ $made_for == "$3" ]] || die "$1 is for $made_for, but this node is $arch. Use the package for $3."
}

if [[ $origin ]]; then
  if ! verify_package "$origin" proxmox-watchdog "$arch"; then
    [[ $origin == https://* ]] || die "The file $origin does not exist."
    die "Could not download $origin or its SHA256SUMS."
  fi
  package=$verified version=$verified_version
elif [[ $repository ]]; then
  # The suffix makes each build an upgrade of the one before.
  version=$(sed -n 's/^  "version": "\(.*\)",/\1/p' "$repository/package.json")+local$(date -u +%Y%m%d%H%M)
else
  die "There is no proxmox-watchdog_*_$arch.deb next to this script. Use the install.sh of a release, pass a package with --package, or run the script in a copy of the repository."
fi

# --- Work in the container ---

# Runs a command in the container, with a locale that every Debian system has.
#
# In a terminal, `pct exec` gives the command a terminal of its own, and hangs that up as soon as nothing holds it open.
# A command that closes its output before it exits would then die of SIGHUP at random, so a shell holds it open.
#
# FROM_INSTALL_SH keeps the package from telling the owner to run `setup`, which this script does.
attach() {
  pct exec "$id" -- env LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive FROM_INSTALL_SH=1 sh -c '"$@"; exit' sh "$@"
}

# Runs a command in the container without input. Ctrl-C reaches only the command's terminal, so it is passed on.
query() {
  local code=0
  attach "$@" </dev/null || code=$?
  ((code != 130)) || kill -INT $$
  return $code
}

# Runs a step of the installation in the container. It names a command that fails, because a killed one prints nothing.
inside() {
  if [[ $dry_run ]]; then
    run pct exec "$id" -- "$@"
  else
    query "$@" && return
    say "install.sh: \`${*:1:2}\` ended with exit code $? in container $id." >&2
    return 1
  fi
}

# Copies the file $1 to $2 in the container, with the permissions $3. `pct push` exits with 0 even if the copy failed.
push() {
  local sum
  run pct push "$id" "$1" "$2" --perms "$3" || return
  [[ ! $dry_run ]] || return 0
  read -r sum _ < <(sha256sum <"$1")
  [[ $(inside sha256sum "$2") != "$sum "* ]] || return 0
  say "install.sh: $2 did not arrive intact in container $id. Is its disk full?" >&2
  return 1
}

# This is set while the container has more memory for a build.
usual_memory=''
restore_memory() {
  [[ ! $usual_memory ]] || run pct set "$id" --memory "$usual_memory"
  usual_memory=''
}

# Builds the package inside the container, temporarily raising the container's memory limit if necessary.
build_package() {
  local limit code=0 folder=/var/tmp/proxmox-watchdog-source
  say 'Building proxmox-watchdog in the container. This takes a few minutes.'
  run tar -C "$repository" -czf "$scratch/source.tar.gz" --exclude=./{.git,.cache,node_modules,dist,packages} . || return
  push "$scratch/source.tar.gz" $folder.tar.gz 644 || return
  inside rm -rf $folder && inside mkdir $folder && inside tar -C $folder -xzf $folder.tar.gz --no-same-owner || return
  inside rm $folder.tar.gz
  limit=$(pct config "$id" 2>/dev/null | sed -n 's/^memory: //p')
  if ((${limit:=512} < BUILD_MEMORY_MIB)); then
    usual_memory=$limit
    run pct set "$id" --memory $BUILD_MEMORY_MIB
  fi
  inside sh $folder/deploy/lxc/build.sh "$version" /var/tmp/proxmox-watchdog.deb || code=$?
  restore_memory
  return $code
}

# Tells the watchdog which guest it runs in, so that it knows its own node even while that node does not respond. A value
# that the owner chose (none, or CLUSTER/ID) is kept.
record_id() {
  # shellcheck disable=SC2016
  inside sh -c 'mkdir -p "$1" && cd "$1" && umask 077 && touch environment || exit
    grep -qsE "^(RUNS_IN=|runsIn:) *[^ ]*(none|/)" environment config.yaml && exit
    sed -i -e "/^RUNS_IN=/d" -e "\$a\\" environment && echo "RUNS_IN=$2" >>environment' sh /etc/proxmox-watchdog "$id"
}

# Reports whether the package is unpacked, but has failed to start the service. Every run of apt fails until then.
is_upgrade_unfinished() {
  [[ $(query dpkg-query --status proxmox-watchdog 2>/dev/null) == *half-configured* ]]
}

install_package() {
  # This comes first, because installing the package restarts the service.
  record_id || return
  # Proxmox configures the network with ifupdown, but the first boot enables this unit. It then finds no network of its
  # own, and delays the watchdog by two minutes at every boot.
  inside systemctl mask --quiet --now systemd-networkd-wait-online.service
  # Finish any interrupted installation first, because it would block apt.
  inside dpkg --configure -a --force-confold
  # If no mirror is reachable, the package is still installed, but without fping.
  inside apt-get update -q
  # Proxmox's template has no sudo, and many commands in the manual begin with it.
  inside apt-get install -q -y sudo || is_upgrade_unfinished || say "sudo is missing in the container, so leave it out of the manual's commands."
  if [[ $package ]]; then
    push "$package" /var/tmp/proxmox-watchdog.deb 644 || return
  else
    build_package || return
  fi
  inside apt-get install -q -y --reinstall -o Dpkg::Options::=--force-confold /var/tmp/proxmox-watchdog.deb || return
  inside rm /var/tmp/proxmox-watchdog.deb
  [[ $dry_run ]] || query test -x /usr/bin/fping ||
    say "fping is missing. ping is used instead, but is not suitable for many hosts. Install fping later with:
  pct exec $id -- sh -c 'apt-get update && apt-get install fping'"
}

# --- The node package ---

node_package=''

# Prints the version of the node package on this node, if its state matches $1 (default: installed).
installed_node_version() {
  # shellcheck disable=SC2016
  dpkg-query --show --showformat '${db:Status-Status} ${Version}\n' $NODE_PACKAGE 2>/dev/null |
    sed -nE "s/^(${1:-installed}) //p"
}

# Sets `node_package` to a file from the same place as the watchdog's package. It must never come out of the container,
# because its scripts run as root on the node.
find_node_package() {
  local file=${NODE_PACKAGE}_${version}_all.deb
  if [[ $is_release ]]; then
    verify_package "$(locate_released "$file")" $NODE_PACKAGE all && node_package=$verified
  elif [[ $origin ]]; then
    verify_package "${origin%"${origin##*/}"}$file" $NODE_PACKAGE all && node_package=$verified
  else
    sh "$repository/deploy/lxc/build-node.sh" "$version" "$scratch/$file" && node_package=$scratch/$file
  fi
}

offer_node_package() {
  if ! find_node_package; then
    say "The package that lets $node repair itself is not offered, because ${NODE_PACKAGE}_${version}_all.deb is not available beside the watchdog's package. docs/setup.md says how to add it later."
    return
  fi
  cat <<END

The container goes down with $node, so it cannot repair it. With the package
$NODE_PACKAGE, the node itself would
  - reboot 30 seconds after a kernel panic, by setting kernel.panic;
  - reset a network card that hangs (not yet tested on hardware);
  - restore the lost address of a bridge, with ifreload if necessary;
  - start pve-cluster, pvedaemon and pveproxy after they have failed.
These repairs act at once. The watchdog's dry-run and pause do not stop them.
A freeze without a panic still needs the hardware timer, which stays off.

The package adds shell scripts, systemd timers, drop-ins for pve-guests and
qmeventd, and $NODE_SETTINGS. It restarts qmeventd, and the
guests keep running. To undo all of it: apt purge $NODE_PACKAGE
END
  agrees "Install it on $node?" || node_package=''
}

# Succeeds if the node package is installed and makes all four repairs.
has_repairs() {
  [[ $(installed_node_version) && $(grep -csxE "($NODE_REPAIRS)='yes'" $NODE_SETTINGS) == 4 ]]
}

choose_node_package() {
  if [[ $(installed_node_version) ]]; then
    say "$node already has the node package, which is left as it is."
  elif [[ -e $NODE_SETTINGS ]]; then
    say "The node package is not offered, because $node has settings from an earlier installation. To delete them, run:
  apt purge $NODE_PACKAGE"
  elif [[ ! $yes ]] && dpkg --compare-versions "$version" ge 0.6.0; then
    offer_node_package
  fi
}

install_node_package() {
  if run dpkg --install "$node_package" &&
    run sed -i -E "s/^($NODE_REPAIRS)=.*/\\1='yes'/" $NODE_SETTINGS &&
    run $NODE_PACKAGE apply; then
    [[ $dry_run ]] || $NODE_PACKAGE status | grep -v '^off ' | fold -s -w 80
  else
    dpkg --purge $NODE_PACKAGE &>/dev/null
    say "The node package was not installed (see the error above). The watchdog works without it, and docs/setup.md says how to add it later."
  fi
}

# Prints the version of the node package if it is older than the watchdog's, or if its last upgrade was not finished.
old_node_version() {
  local installed
  installed=$(installed_node_version)
  if [[ ! $installed ]]; then
    installed_node_version 'half-installed|unpacked|half-configured'
  elif dpkg --compare-versions "$installed" lt "$version"; then
    echo "$installed"
  fi
}

offer_node_upgrade() {
  if find_node_package; then
    say "$node has version $old_version of the node package. An upgrade keeps its settings, and the guests keep running."
    agrees "Upgrade it on $node too?" || node_package=''
  else
    say "The node package cannot be upgraded, because ${NODE_PACKAGE}_${version}_all.deb is not available beside the watchdog's package."
  fi
}

# --- The API token and the guided set-up ---

token='' is_configured=''

# Grants the privileges that the container's configuration needs. The container's output is parsed and never executed,
# and existing roles keep their privileges, because another installation may use them.
grant_privileges() {
  local commands line major
  local role='^pveum role add (ProxmoxWatchdog[A-Za-z]+) --privs "([A-Za-z.,]+)"'
  local acl='^pveum acl modify (/[a-z/]*) .* --roles (ProxmoxWatchdog[A-Za-z]+) --propagate ([01])$'
  major=$(pveversion | sed 's|^pve-manager/\([0-9]*\).*|\1|')
  commands=$(inside proxmox-watchdog proxmox role --pve "$major") || return
  while read -r line; do
    if [[ $line =~ $role ]]; then
      set -- "${BASH_REMATCH[1]}" --privs "${BASH_REMATCH[2]}"
      pveum role add "$@" 2>/dev/null || pveum role modify "$@" --append 1 || return
    elif [[ $line =~ $acl ]]; then
      pveum acl modify "${BASH_REMATCH[1]}" --users $API_USER --tokens "$API_USER!$token" \
        --roles "${BASH_REMATCH[2]}" --propagate "${BASH_REMATCH[3]}" || return
    fi
  done <<<"$commands"
}

has_token() { [[ $(pveum user token list $API_USER --output-format json 2>/dev/null) == *"\"tokenid\":\"$1\""* ]]; }

# Prints the Unix time at which a new token must expire, or nothing unless the datacenter's token policy requires one.
# The rule is that of src/core/audit/access/token-policy.ts.
token_expiry() {
  local options limit
  options=$(api /cluster/options)
  limit=$(field max-lifetime <<<"$options")
  if [[ $limit =~ ^[1-9][0-9]*$ ]]; then
    echo $(($(date +%s) + (limit > 7200 ? limit - 3600 : limit / 2)))
  elif [[ $(field require-expiry <<<"$options") =~ ^(1|true)$ ]]; then
    echo $(($(date +%s) + 3650 * 86400))
  fi
}

# Creates a token under a name that is still free, and copies it into the container.
create_token() {
  local number=1 expire
  expire=$(token_expiry)
  pveum user token list $API_USER &>/dev/null || pveum user add $API_USER --comment proxmox-watchdog || return
  token=watchdog
  while has_token $token; do token=watchdog-$((++number)); done
  pveum user token add $API_USER $token --privsep 1 --comment "proxmox-watchdog in container $id" \
    ${expire:+--expire "$expire"} --output-format json >"$scratch/token" || return
  if ! push "$scratch/token" $TOKEN_FILE 600; then
    pveum user token remove $API_USER $token
    return 1
  fi
  rm "$scratch/token"
}

# Runs `setup`, or prints its command and exits.
set_up() {
  local certificates fingerprint own_address setup
  # The node presents its custom certificate if it has one.
  certificates=$(api "/nodes/$node/certificates/info")
  fingerprint=$({ grep '"pveproxy-ssl.pem"' <<<"$certificates" || grep '"pve-ssl.pem"' <<<"$certificates"; } | field fingerprint)
  own_address=$(api /cluster/status | grep -E '"local":"?1' | field ip)
  setup=(proxmox-watchdog setup --address "${own_address:-$node}" --token-file "$TOKEN_FILE")
  [[ ! $fingerprint ]] || setup+=(--fingerprint "$fingerprint")
  ! has_repairs || setup+=(--repairs-on "$node")

  [[ ! $yes ]] && attach "${setup[@]}" --grant-later && return
  say "
To finish the installation, run this script again${yes:+ without --yes}, or run:

  pct exec $id -- ${setup[*]:0:4} \\
    ${setup[*]:4} &&
  pct exec $id -- rm -f $TOKEN_FILE"
  [[ $yes ]]
  exit
}

# Does what remains once the container has its package. A failure before that point leaves nothing on the node.
finish_installation() {
  local retry="Container $id is ready, so run this script again to finish."
  # An interruption would leave the node package half installed.
  trap '' INT TERM HUP
  [[ ! $node_package ]] || install_node_package
  trap 'die "Interrupted. $retry"' INT TERM HUP
  if [[ $dry_run ]]; then
    say "It would then create the user $API_USER, its roles and a token with pveum, and run \`proxmox-watchdog setup\` in the container."
    return
  fi

  if [[ ! $is_configured ]]; then
    [[ $token ]] || create_token || die "The API token was not created (see the error above). $retry"
    grant_privileges || die "The API token did not get its privileges (see the error above). $retry"
    set_up
  fi
  say 'Granting the privileges that the chosen features need.'
  grant_privileges || die "Some privileges were not granted (see the error above). $retry"
  inside rm -f $TOKEN_FILE
  # The service has started without these privileges, and would report them as missing until it checks again.
  inside systemctl try-restart proxmox-watchdog || die "The watchdog did not restart. To see why, run:
  pct exec $id -- journalctl -u proxmox-watchdog"
  # The installation is whole from here on, however the owner leaves the last questions.
  trap : INT
  trap - TERM HUP
  attach proxmox-watchdog setup --after-grant || say "To answer the remaining questions later, run:
  pct exec $id -- proxmox-watchdog setup act"
  say "The installation is complete. The watchdog's commands work inside its container. To enter it, run:
  pct enter $id"
}

# --- Upgrade or finish the container if it already exists ---

# Sets `is_configured`, and sets `token` if an earlier run has left a token in the container.
read_progress() {
  query test -e /etc/proxmox-watchdog/config.yaml
  case $? in
    0) is_configured=1 ;;
    # The owner may have given the service another configuration file.
    1) query grep -qrs '^ExecStart=.' /etc/systemd/system/proxmox-watchdog.service.d && is_configured=1 ;;
    *) die "Cannot run commands in container $id (exit code $?). Nothing was changed." ;;
  esac
  if [[ $(query grep -so "$API_USER![a-z0-9-]*" $TOKEN_FILE) =~ !(watchdog(-[0-9]+)?) ]]; then
    has_token "${BASH_REMATCH[1]}" && token=${BASH_REMATCH[1]}
  fi
}

upgrade() {
  local old_version remaining=''
  read_progress
  if [[ ! $is_configured ]]; then
    remaining="an API token for $API_USER, and \`setup\`"
  elif [[ $token && ! $yes ]]; then
    remaining="the privileges of $API_USER!$token"
  elif [[ $token ]]; then
    say "The installation was not finished, so $API_USER!$token may lack privileges. To grant them, run this script without --yes."
  fi
  say "Container $id already has proxmox-watchdog. It will be upgraded to version $version and keep its configuration and state."
  [[ ! $remaining ]] || say "Its installation was not finished, and will continue with $remaining."
  old_version=$(old_node_version)
  if [[ $old_version ]]; then
    [[ $yes ]] || offer_node_upgrade
  elif [[ ! $is_configured ]]; then
    choose_node_package
  fi
  confirm

  trap 'restore_memory; die "Interrupted. Run this script again to finish the upgrade."' INT TERM HUP
  if ! install_package; then
    is_upgrade_unfinished && die "The upgrade is not finished, and no host is watched until it is (see the error above).
Correct the configuration in the container, and then run this script again. To enter the container, run:
  pct enter $id"
    die "Version $version was not installed (see the error above). Container $id still exists, so you can run this script again."
  fi
  [[ $dry_run ]] || say "Container $id now has version $version. To use the command line, run:
  pct enter $id"
  if [[ $old_version && $node_package ]]; then
    trap '' INT TERM HUP
    run dpkg --install "$node_package" || die 'The node package was not upgraded (see the error above). You can run this script again.'
    [[ $dry_run ]] || say "The node package on $node now has version $version."
    node_package=''
  elif [[ $old_version ]]; then
    say "The node package still has version $old_version, which is old.${yes:+ To upgrade it, run this script without --yes.}"
  fi
  [[ ! $remaining ]] || finish_installation
}

# An existing container is recognised by its tag or by its name.
guests=$(api /cluster/resources --type vm) || die 'Cannot get the list of guests from Proxmox (see the error above).'
found=$(grep '"type":"lxc"' <<<"$guests" | grep -E '"tags":"([^"]*;)?proxmox-watchdog[;"]|"name":"proxmox-watchdog"')
[[ ! $id ]] || found=$(grep -E "\"vmid\":$id\b" <<<"$found")
if [[ $found ]]; then
  id=$(field vmid <<<"$found")
  where=$(field node <<<"$found")
  [[ $id != *$'\n'* ]] || die "proxmox-watchdog is installed in containers ${id//$'\n'/, }. Use --id to choose which one to upgrade."
  [[ $where == "$node" ]] ||
    die "Container $id on $where already has proxmox-watchdog. Run this on $where to upgrade it, or pass a free --id to create a second one here."
  [[ $(pct status "$id") == 'status: running' ]] ||
    die "Container $id already has proxmox-watchdog, but is not running. Start it to upgrade it:
  pct start $id"
  upgrade
  exit
fi

# --- Choose the node ---

if [[ $nodes == *$'\n'* ]]; then
  cat <<'END'
A watchdog in a container cannot power-cycle the node that hosts it, and it goes
down with that node. A machine outside the cluster is best. Otherwise, choose
the node that you need least.
END
else
  say "The watchdog will run in a container on $node, and goes down with that node. An external heartbeat, which you can add during this installation, tells you if that happens."
  carrier=${carrier:-$node}
fi
wrong_node() { among "$1" "$nodes" || echo "Unknown node $1. Choose one of: ${nodes//$'\n'/, }."; }
ask carrier "Node to host it (${nodes//$'\n'/, })" "$node" wrong_node
[[ $carrier == "$node" ]] ||
  die "This is $node, and the script can only create a container on the node where it runs. Copy this script and the package to $carrier and run it there."

# --- Choose the container's settings ---

wrong_id() {
  if [[ ! $1 =~ ^[1-9][0-9]{2,8}$ ]]; then
    echo "$1 is not a valid container ID. Use a number of 100 or more."
  elif ! pvesh get /cluster/nextid --vmid "$1" &>/dev/null; then
    echo "The ID $1 is taken by another guest."
  fi
}

wrong_name() {
  [[ $1 =~ ^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$ ]] || echo "$1 is not a valid host name. Use only letters, digits and hyphens."
}

# Shared storage is never the default, because the watchdog would hang whenever that storage does. Proxmox marks network
# storage as shared by itself; a directory or volume group can be marked by its owner.
active=$(api "/nodes/$node/storage" --content rootdir --enabled 1 | grep -E '"active":"?1')
shared=$(grep -E '"shared":"?1' <<<"$active" | field storage | sort)
unshared=$(grep -vE '"shared":"?1' <<<"$active" | field storage | sort)
storages=$(printf '%s\n' "$unshared" "$shared" | grep .) ||
  die "No storage on $node allows containers. Enable them under Datacenter, Storage, Edit, Content, Container."
wrong_storage() {
  if [[ ! $1 ]]; then
    echo "$node has no local storage for containers. Add one, or name a shared one (with --yes, pass --storage): ${shared//$'\n'/, }."
  elif ! among "$1" "$storages"; then
    echo "$1 cannot store containers on $node. Choose one of: ${storages//$'\n'/, }."
  fi
}

bridges=$(api "/nodes/$node/network" --type any_bridge | field iface | sort)
[[ $bridges ]] || die "$node has no network bridge."
read -r _ _ router _ bridge_there _ < <(ip -4 route show default)
wrong_bridge() { among "$1" "$bridges" || echo "$node has no bridge $1. Choose one of: ${bridges//$'\n'/, }."; }
among "${bridge_there:-}" "$bridges" || bridge_there=${bridges%%$'\n'*}

# $1 is `propose` or `ask_again`.
choose_container() {
  $1 id 'Container ID' "$(pvesh get /cluster/nextid)" wrong_id
  $1 name 'Host name' proxmox-watchdog wrong_name
  $1 storage "Storage, preferably local to the node (${storages//$'\n'/, })" "${unshared%%$'\n'*}" wrong_storage
  ! among "$storage" "$shared" || say "$storage is shared, so the watchdog will hang whenever that storage does."
  $1 bridge "Bridge (${bridges//$'\n'/, })" "$bridge_there" wrong_bridge
}
choose_container propose

# Sets `number` to the numeric value of the IPv4 address $1, or fails if the address is invalid.
read_ip() {
  local octet='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
  [[ $1 =~ ^$octet\.$octet\.$octet\.$octet$ ]] || return
  number=$(((BASH_REMATCH[1] << 24) + (BASH_REMATCH[2] << 16) + (BASH_REMATCH[3] << 8) + BASH_REMATCH[4]))
}
wrong_address() {
  local ip=${1%/*} length=${1##*/} number rest
  [[ $1 != dhcp ]] || return
  if ! read_ip "$ip"; then
    echo "$1 is neither an IPv4 address, such as 192.168.1.50/24, nor dhcp."
  elif [[ $1 != */* || ! $length =~ ^([89]|[12][0-9]|30)$ ]]; then
    echo "$1 needs a prefix length from 8 to 30, such as $ip/24."
  else
    rest=$((0xffffffff >> length))
    if (((number & rest) == 0 || (number & rest) == rest)); then
      echo "$1 is a network or broadcast address, not a host address."
    elif ping -c 1 -W 1 "$ip" &>/dev/null; then
      echo "$ip is already in use by another machine."
    fi
  fi
}

wrong_gateway() {
  local number own shift=$((32 - ${address#*/}))
  read_ip "${address%/*}" && own=$number
  if ! read_ip "$1"; then
    echo "The gateway must be an IPv4 address${1:+, not $1}."
  elif ((number >> shift != own >> shift || number == own)); then
    echo "The gateway $1 must be a different address in the subnet of $address."
  fi
}

# $1 is `ask` or `ask_again`.
choose_address() {
  $1 address 'IPv4 address, preferably a static one such as 192.168.1.50/24, or dhcp' dhcp wrong_address
  [[ $address != dhcp ]] || return 0
  [[ ! $(wrong_gateway "${router:-}") ]] || router=''
  $1 gateway Gateway "$router" wrong_gateway
}
choose_address ask
[[ $address != dhcp || ! $gateway ]] || die 'With dhcp the gateway comes from the DHCP server: omit --gateway, or pass --address.'

wrong_size() { [[ $1 =~ ^[1-9][0-9]{0,6}$ ]] || echo "$1 is not a valid size. Enter a number without a unit."; }
wrong_memory() {
  wrong_size "$1"
  [[ ! $1 =~ ^[0-9]{1,2}$|^1[0-9][0-9]$ ]] || echo "$1 MiB is too little memory. Use at least 200."
}
memory=${memory:-512} disk=${disk:-4}
[[ ! $(wrong_memory "$memory") ]] || die "$(wrong_memory "$memory")"
[[ ! $(wrong_size "$disk") ]] || die "$(wrong_size "$disk")"
[[ ! $vlan || $vlan =~ ^[1-9][0-9]{0,3}$ && $vlan -le 4094 ]] || die "$vlan is not a valid VLAN tag. Use a number from 1 to 4094."

choose_node_package

wrong_decision() { [[ ${1,,} =~ ^(y|yes|continue|c|change|n|no)$ ]] || echo 'Answer y, c or n.'; }
while true; do
  say "Container $id ($name) on $node: $disk GiB on $storage, $memory MiB, $address on $bridge, proxmox-watchdog $version. It will get an API token for $API_USER.${node_package:+ $node will get the node package.}"
  decision=''
  ask decision 'Continue or change? (y continues, c changes, n cancels)' y wrong_decision
  case ${decision,,} in
    y | yes | continue) break ;;
    n | no) die 'Nothing was changed.' ;;
  esac
  choose_container ask_again
  choose_address ask_again
  [[ $address != dhcp ]] || gateway=''
done

# --- Use an existing Debian template, or download the newest one ---

# Older versions of pve-container refuse Debian 13.1 and later. That includes the one on the image of Proxmox VE 9.0.
# shellcheck disable=SC2016
container_version=$(dpkg-query --show --showformat '${Version}' pve-container)
dpkg --compare-versions "$container_version" ge 6.0.10 && releases='12|13' || releases=12
file="debian-($releases)-standard_[^ ]+_$arch\.[^ ]+"
stores=$(pvesm status --content vztmpl --enabled 1 | awk 'NR > 1 && $3 == "active" { print $1 }')
[[ $stores ]] || die "No storage on $node allows templates. Enable them under Datacenter, Storage, Edit, Content, Container template."
find_template() {
  for store in $stores; do pveam list "$store"; done | grep -oE "^[^ ]+:vztmpl/$file" | sort -V -t / -k 2 | tail -n 1
}
template=$(find_template)
if [[ ! $template ]]; then
  run pveam update
  offered=$(pveam available --section system | grep -oE "$file" | sort -V | tail -n 1)
  [[ $offered || $dry_run ]] || die "No Debian template is available. Can $node reach download.proxmox.com? See /var/log/pveam.log."
  store=${stores%%$'\n'*}
  run pveam download "$store" "${offered:=debian-12-standard}"
  # pveam exits with 0 even if the download failed, so check that the template exists.
  [[ $dry_run ]] && template=$store:vztmpl/$offered || template=$(find_template)
  [[ $template ]] || die "The template $offered was not downloaded (see the error above)."
fi

# --- Create the container, and remove it again if a later step fails ---

undo() {
  local code=$?
  trap '' INT TERM HUP
  rm -rf "$scratch"
  if [[ $unfinished ]]; then
    say "install.sh: Removing the unfinished container $id." >&2
    pct destroy "$id" --force 1 --purge 1 ||
      say "install.sh: The container could not be removed. Check:
  pct config $id" >&2
  fi
  exit "$code"
}
unfinished='' interrupted=''
# pct create cleans up after itself if it is interrupted, so this script removes only a fully created container.
trap 'interrupted=1' INT TERM HUP

# Nesting is enabled because systemd isolates services with private mounts, which AppArmor otherwise forbids. Ping needs
# no extra permission, because a container may open raw sockets in its own network namespace. With order=1, the
# container starts first when its node boots, and stops last.
run pct create "$id" "$template" --unprivileged 1 --features nesting=1 --arch "$arch" --hostname "$name" \
  --rootfs "$storage:$disk" --memory "$memory" --timezone host --onboot 1 --startup order=1 --tags proxmox-watchdog \
  --net0 "name=eth0,bridge=$bridge,ip=$address${gateway:+,gw=$gateway}${vlan:+,tag=$vlan}" ||
  die "Proxmox could not create container $id (see the error above)."
[[ $dry_run ]] || unfinished=1
trap undo EXIT
trap 'exit 130' INT TERM HUP
[[ ! $interrupted ]] || exit 130

run pct start "$id" || die "Container $id failed to start (see the error above)."
ip=''
for _ in {1..10}; do
  [[ ! $dry_run ]] || break
  ip=$(inside hostname -I | grep -oE -m 1 '^([0-9]+\.){3}[0-9]+') && break
  sleep 3
done
[[ $ip || $dry_run ]] ||
  die "The container has no IPv4 address after 30 s. Check that there is a DHCP server on $bridge, or pass --address."
install_package || die "The package was not installed (see the error above)."
unfinished=''

[[ $dry_run ]] || say "
Container $id ($name) is running at $ip."
finish_installation
