# shellcheck shell=sh
# Counts the expiries and resets of VM watchdogs. With -v, qmeventd logs each QEMU event in the form `100: got QMP
# event: WATCHDOG` (qemu-server 9.2.6, qmeventd.c).

# This file has a line `vm VMID EXPIRIES RESETS PENDING` for each VM. It also holds the journal cursor, so that both are
# updated together and nothing is counted twice.
GUEST_COUNTS=$STATE/guest-watchdogs

qmeventd_is_verbose() {
  grep -qszx -e -v "/proc/$(systemctl show -p MainPID --value qmeventd.service)/cmdline"
}

qmeventd_will_be_verbose() {
  systemctl show -p ExecStart qmeventd.service | grep -q -e ' -v '
}

# qmeventd is not restarted during a backup, because it would lose track of stopped VMs whose QEMU process must keep
# running until the backup finishes.
restart_qmeventd_if_due() {
  if qmeventd_is_verbose || ! qmeventd_will_be_verbose; then return 0; fi
  if [ -e /run/vzdump.lock ] && ! flock -n /run/vzdump.lock true; then return 0; fi
  # The restart is attempted only once, even if it does not have the expected effect.
  [ ! -e "$RUN/qmeventd-restarted" ] || return 0
  touch "$RUN/qmeventd-restarted"
  timeout 20 systemctl try-restart qmeventd.service
}

# A guest that reboots itself logs only RESET. A watchdog with the action `pause` logs WATCHDOG and STOP.
count_guest_resets() {
  touch "$GUEST_COUNTS"
  cursor=$(sed -n 's/^cursor //p' "$GUEST_COUNTS")
  timeout 60 journalctl --quiet --output=cat --show-cursor ${cursor:+"--after-cursor=$cursor"} \
    _SYSTEMD_UNIT=qmeventd.service | awk -v cursor="$cursor" '
    FILENAME != "-" { if ($1 == "vm") { expiries[$2] = $3; resets[$2] = $4; pending[$2] = $5 }; next }
    /^-- cursor: / { cursor = $3; complete = 1; next }
    { news = 1 }
    /^[0-9]+: got QMP event: / {
      vm = $1 + 0
      if ($5 == "WATCHDOG") { expiries[vm]++; pending[vm] = 1 }
      else if (vm in expiries && $5 ~ /^(RESET|STOP|RESUME|POWERDOWN|SHUTDOWN)$/) {
        if ($5 == "RESET") resets[vm] += pending[vm]
        pending[vm] = 0
      }
    }
    /^[0-9]+: QMP handshake complete/ { pending[$1 + 0] = 0 }
    END {
      if (!news || !complete) exit 1
      print "cursor", cursor
      for (vm in expiries) print "vm", vm, expiries[vm], resets[vm] + 0, pending[vm]
    }' "$GUEST_COUNTS" - >"$GUEST_COUNTS.new" && mv -f "$GUEST_COUNTS.new" "$GUEST_COUNTS"
}

guests_status() {
  if qmeventd_is_verbose; then
    resets=$(awk '$1 == "vm" { sum += $4 } END { print sum + 0 }' "$GUEST_COUNTS" 2>/dev/null)
    show ok guest-watchdogs "qmeventd logs watchdog events; resets so far: ${resets:-0}"
  elif ! systemctl --quiet is-active qmeventd.service; then
    show warning guest-watchdogs 'qmeventd is not running'
  elif qmeventd_will_be_verbose; then
    show warning guest-watchdogs 'qmeventd will log watchdog events after a restart, which waits for any running backup'
  else
    show off guest-watchdogs 'another drop-in starts qmeventd without -v'
  fi
}
