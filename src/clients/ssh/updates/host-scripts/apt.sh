# shellcheck shell=sh
# These functions find out what an upgrade would do. They parse the output of apt 2.6 and dpkg 1.21.

# Checks dpkg's locks without taking them, because that could make a starting dpkg fail.
dpkg_locked() {
  perl -MFcntl -e 'for (@ARGV) {
    open(my $file, "<", $_) or next;
    my $lock = pack("s x62", F_WRLCK);
    exit 0 if fcntl($file, F_GETLK, $lock) && unpack("s", $lock) != F_UNLCK;
  } exit 1' /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock
}

# Old kernels are kept, even if apt.conf asks to remove unused packages.
APT='apt-get -q -y -o APT::Get::AutomaticRemove=false -o DPkg::Lock::Timeout=120 -o Dpkg::Use-Pty=0
  -o Acquire::Retries=1 -o Acquire::http::Timeout=30 -o Acquire::https::Timeout=30'

# Runs apt-get and stops it at $deadline. The command must not start dpkg.
apt_until_deadline() {
  left=$((deadline - $(date +%s)))
  # shellcheck disable=SC2086
  timeout -k 5 "$((left > 0 ? left : 1))" $APT "$@"
  code=$?
  [ "$code" != 124 ] || echo 'E: deadline passed'
  return "$code"
}

# Without --error-on, a source that cannot be reached is only a warning. Proxmox's daily update may hold the lock.
refresh_lists() {
  until output=$(apt_until_deadline update --error-on=any 2>&1); do
    case $output in *'Could not get lock'*) sleep 2 && [ "$(date +%s)" -lt "$deadline" ] && continue ;; esac
    printf '%s\n' "$output"
    return 1
  done
}

# Filters a simulation for packages with security fixes, including fixes that a point release has since superseded.
with_security_fixes() {
  installed=$(sed -n 's/^Inst \([^ ]*\) \[\([^]]*\)\].*/\1 \2/p')
  { echo "$installed"; echo "$installed" | cut -d ' ' -f 1 | xargs -r apt-cache madison; } |
    awk 'NF == 2 { has[$1] = $2 } $6 ~ /-security\// && $NF == "Packages" { print $1, $3, has[$1] }' |
    while read -r name fixed version; do
      if dpkg --compare-versions "$fixed" gt "$version"; then echo "$name"; fi
    done | sort -u
}

# Sets $request to the arguments of apt-get, and $simulation to its simulated output. $1 is `all` or `security`.
# shellcheck disable=SC2086
simulate() {
  request=dist-upgrade
  simulation=$($APT -s $request 2>&1) || return
  [ "$1" = security ] || return 0
  request="install --only-upgrade $(simulated | with_security_fixes)"
  simulation=$($APT -s $request 2>&1)
}

simulated() { printf '%s\n' "$simulation"; }

# Reports the changes that must never happen unattended. They are usually caused by a wrong or missing apt source.
hazards() {
  simulated | awk -v kernel="$(uname -r)" '
    /^(Remv|Purg) / && ($2 ~ /^(proxmox-ve|pve-manager|openssh-server|ifupdown2)$/ ||
      $2 ~ /^((proxmox|pve)-kernel|linux-image)-/ && index($2, kernel)) { print "hazard remove", $2 }
    /^Inst (pve-manager|base-files) \[/ && int(substr($3, 2)) != int(substr($4, 2)) { print "hazard release", $2 }'
}

# Lists the packages that take effect only after a reboot. A new kernel is detected from the boot loader instead.
needing_reboot() {
  simulated | awk -v kernel="$(uname -r)" '/^Inst / && ($2 ~ /-(dkms|microcode)$|^dbus$/ ||
    $2 ~ /^((proxmox|pve)-kernel|linux-image)-/ && index($2, kernel)) { print $2 }'
}

report_space() {
  for folder in /usr /var/cache/apt /boot; do
    df -Pk "$folder" | awk -v folder="$folder" 'NR == 2 { print "space", folder, $4, $6 }'
  done
}

# Lists the configured interfaces whose names the kernel and udev assign again at each boot.
unpinned_interfaces() {
  sed 's/#.*//' /etc/network/interfaces 2>/dev/null | grep -Eow '(en[ops]|eth)[0-9][a-z0-9]*' | sort -u |
    while read -r name; do
      grep -qsx "Name=$name" /etc/systemd/network/*.link /usr/local/lib/systemd/network/*.link || echo "$name"
    done
}

# Reports the pending upgrade. $1 is `all` or `security`, and $2 is the timeout of `apt-get update` in seconds.
check() {
  deadline=$(($(date +%s) + $2))
  if ! simulation=$(refresh_lists); then
    echo 'failed refresh'
  elif ! simulate "$1"; then
    echo 'failed simulate'
  else
    simulated | grep -E '^(Inst|Remv|Purg) '
    # shellcheck disable=SC2086
    $APT --print-uris $request 2>/dev/null | grep -E '^(Need to get|After this operation)' | keyed size
    hazards
    needing_reboot | keyed reboot-for
    unpinned_interfaces | keyed unpinned
    report_space
    report_kernels
    return
  fi
  simulated | tail -n 60 | keyed log
}
