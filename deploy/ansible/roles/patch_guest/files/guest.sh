#!/bin/sh
# This script runs in the guest as root. Its last line of output is JSON on success, and an error message on failure.
#
#   survey    refreshes the package lists and reports what is pending, or why the guest is skipped
#   prepare   does the same, downloads the packages, and checks that the guest is ready for the upgrade
#   upgrade   records what is running, and upgrades in a systemd unit that outlives the SSH connection; exits with 3 if
#             the upgrade failed before changing anything
#   check     waits until the same services are running again and SERVICE_CHECK succeeds
set -u
export LC_ALL=C DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 APT_LISTCHANGES_FRONTEND=none NEEDRESTART_MODE=a
exec </dev/null

unit=guest-patching
state=/var/lib/guest-patching
# The services that were running before the upgrade. The list is kept until a check passes, so that a second run does
# not use a broken guest as its baseline.
expected=$state/expected
log=/var/log/guest-patching.log

die() {
  printf '%s\n' "$*"
  exit 1
}

# `upgrade`, unlike `dist-upgrade`, never removes a package.
: "${UPGRADE_MODE:=upgrade}" "${AUTOREMOVE:=false}"
case $UPGRADE_MODE in
  upgrade) mode_option=--with-new-pkgs may_remove=false ;;
  dist-upgrade) mode_option='' may_remove=true ;;
  *) die "upgrade_mode is $UPGRADE_MODE. Set it to upgrade or dist-upgrade." ;;
esac

skip() {
  printf 'Skipped: %s.\n{"packages": 0, "held": 0, "unfinished": false, "reboot": "", "skipped": "%s"}\n' "$1" "$1"
  exit 0
}

errors() {
  grep -E '^(E: |dpkg: error)' | head -n 3 | tr '\n' ' '
}

# Runs apt-get with a timeout. Use it only for commands that are safe to interrupt.
fetch() {
  output=$(timeout -k 10 "$DEADLINE" apt-get -qy -o Acquire::http::Timeout=30 -o Acquire::Retries=2 \
    -o APT::Update::Error-Mode=any -o DPkg::Lock::Timeout=120 "$@" 2>&1)
  case $? in
    0) ;;
    124 | 137) die "The download from the package mirror did not finish within $DEADLINE s. Nothing was installed." ;;
    *) die "apt-get $1 failed, and nothing was installed: $(printf '%s\n' "$output" | errors)" ;;
  esac
}

need_space() {
  for folder in /usr /var; do
    free=$(df -Pm "$folder" | awk 'NR == 2 { print $4 }')
    [ "$free" -ge "$MIN_FREE_MIB" ] || die "$folder has $free MiB free, but min_free_mib is $MIN_FREE_MIB. Nothing was installed."
  done
}

# Prints "due" if a reboot is needed. Debian writes the flag file only if unattended-upgrades is installed, so this also
# looks for a kernel installed since boot. Comparing versions would reboot a guest with a pinned kernel every week.
reboot_state() {
  if [ -e /run/reboot-required ]; then
    echo due
  elif ! systemd-detect-virt --quiet --container; then
    booted=$(awk '$1 == "btime" { print $2 }' /proc/stat)
    [ -z "$(find /boot -maxdepth 1 -name 'vmlinu[xz]-*' -newerct "@$booted")" ] || echo due
  fi
}

# Lists the running services that should survive a reboot: enabled units, and containers with a restart policy.
running() {
  systemctl list-units --type=service --state=running --plain --no-legend | awk '{ print $1 }' |
    xargs -r -d '\n' systemctl show --property=Id,UnitFileState -- |
    awk -v RS= '/UnitFileState=enabled(\n|$)/ { for (i = 1; i <= NF; i++) if (sub(/^Id=/, "", $i)) print $i }'
  command -v docker >/dev/null || return 0
  format='{{.Name}} {{.State.Status}} {{.HostConfig.RestartPolicy.Name}} {{with .State.Health}}{{.Status}}{{end}}'
  timeout 60 docker ps --quiet 2>/dev/null | timeout 60 xargs -r docker inspect --format "$format" |
    awk '$2 == "running" && $3 ~ /^(always|unless-stopped)$/ && $4 ~ /^(healthy)?$/ { print "container " substr($1, 2) }'
}

# Runs SERVICE_CHECK. Prints an error message if it fails, and nothing otherwise.
run_service_check() {
  output=$(timeout -k 5 60 sh -c "$SERVICE_CHECK" 2>&1) ||
    printf 'service_check exited with status %s%s' "$?" "${output:+: $(printf '%s\n' "$output" | tail -n 1)}"
}

survey() {
  # Some distributions have an apt-get for RPM packages.
  { command -v apt-get && command -v dpkg-query; } >/dev/null || skip 'it has no apt'
  [ -d /run/systemd/system ] || skip 'it does not run systemd'
  ! systemctl is-active --quiet "$unit" || die "An earlier upgrade is still running as $unit.service: see $log."
  need_space
  fetch update
  half_done=$(dpkg-query -W -f '${db:Status-Abbrev} ${Package}\n' | awk '/^.[HUFWt]/ { printf " %s", $2 }')
  plan=$(apt-get --simulate ${mode_option:+"$mode_option"} "$UPGRADE_MODE" 2>&1) || [ -n "$half_done" ] ||
    die "apt cannot plan the upgrade: $(printf '%s\n' "$plan" | errors)"
  unused=
  [ "$AUTOREMOVE" = false ] || unused=$(apt-get --simulate autoremove 2>/dev/null)
  changes=$(printf '%s\n' "$plan" "$unused" | sed -n 's/^Inst //p; s/^Remv /Remove: /p' | awk '!seen[$0]++')
  packages=$(printf '%s' "$changes" | grep -c .)
  held=$(printf '%s\n' "$plan" | sed -n 's/.* and \([0-9]*\) not upgraded.*/\1/p')
  unfinished=false
  [ -z "$half_done" ] && [ ! -e "$expected" ] || unfinished=true
  reboot=$(reboot_state)

  if [ "$1" = prepare ] && [ "$packages" -gt 0 ] && [ -z "$half_done" ]; then
    fetch "$UPGRADE_MODE" ${mode_option:+"$mode_option"} --download-only
    need_space
  fi
  # The check is skipped after a failed run, because this upgrade may be what repairs the service.
  if [ "$unfinished" = false ]; then
    trouble=$(run_service_check)
    [ -z "$trouble" ] || die "Before anything was installed, $trouble"
  fi
  [ -z "$changes" ] || printf '%s\n' "$changes"
  [ -z "$half_done" ] || echo "Half installed:$half_done"
  [ ! -e "$expected" ] || echo 'The service check of an earlier run has not passed yet.'
  [ -z "$reboot" ] || echo 'A reboot is required.'
  printf '{"packages": %d, "held": %d, "unfinished": %s, "reboot": "%s"}\n' "$packages" "${held:-0}" "$unfinished" "$reboot"
}

# Runs apt-get without prompts, keeping any locally modified configuration files.
change() {
  apt-get -qy -o Acquire::http::Timeout=30 -o DPkg::Lock::Timeout=120 -o Dpkg::Use-Pty=0 -o APT::Keep-Downloaded-Packages=false \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

install_packages() {
  exec >"$log" 2>&1
  # Errors are ignored here, because the upgrade below may install a fixed version of a failing package.
  dpkg --force-confdef --force-confold --configure -a
  # apt never autoremoves the running kernel or the newest one.
  change ${mode_option:+"$mode_option"} --fix-broken -o "APT::Get::Remove=$may_remove" "$UPGRADE_MODE" &&
    { [ "$AUTOREMOVE" = false ] || change autoremove; }
  echo $? >"/run/$unit.status"
}

start_unit() {
  # Ansible deletes its copy of this script when the task ends.
  { mkdir -p "$state" && cp "$0" "$state/guest.sh"; } || die "Could not write to $state."
  [ -e "$expected" ] || running >"$expected" || die "Could not write $expected."
  rm -f "/run/$unit.status"
  systemd-run --quiet --collect --unit "$unit" --property KillMode=process \
    --setenv "UPGRADE_MODE=$UPGRADE_MODE" --setenv "AUTOREMOVE=$AUTOREMOVE" sh "$state/guest.sh" install || exit
}

# Ansible calls this again after a lost connection.
upgrade() {
  systemctl is-active --quiet "$unit" || start_unit
  end=$(($(date +%s) + DEADLINE))
  until [ -s "/run/$unit.status" ]; do
    # dpkg is left running: killing it does more harm than waiting.
    [ "$(date +%s)" -le "$end" ] || die "The upgrade has not finished after $DEADLINE s: see $unit.service and $log."
    sleep 1
  done
  if [ "$(cat "/run/$unit.status")" != 0 ]; then
    ! grep -qE '^(Preparing to unpack|Setting up|Removing) ' "$log" || die "The upgrade failed (see $log): $(errors <"$log")"
    printf 'Nothing was installed: %s\n' "$(errors <"$log")"
    exit 3
  fi
  printf '{"reboot": "%s"}\n' "$(reboot_state)"
}

# The check must pass twice in a row, because a service that crashes on startup briefly appears to be running.
check() {
  end=$(($(date +%s) + DEADLINE))
  passed=false
  while :; do
    missing=$(running | grep -vxFf - "$expected" | paste -sd, | sed 's/,/, /g')
    trouble=${missing:+No longer running: $missing (listed in $expected).}
    [ -n "$trouble" ] || trouble=$(run_service_check)
    if [ -n "$trouble" ]; then
      [ "$(date +%s)" -lt "$end" ] || die "$trouble"
      passed=false
    elif "$passed"; then
      break
    else
      passed=true
    fi
    sleep 2
  done
  rm -rf "$state"
  echo '{}'
}

case ${1:-} in
  survey | prepare) survey "$1" ;;
  upgrade) upgrade ;;
  install) install_packages ;;
  check) check ;;
  *) die 'Usage: guest.sh survey|prepare|upgrade|check' ;;
esac
