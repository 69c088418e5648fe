# shellcheck shell=sh
# Proves that the timer resets the node. An ordinary reboot shuts the guests down and makes HA release its watchdog. The
# trial runs early in the next boot, so HA never starts on an unproved timer. The boot after that records the result,
# or repeats the trial if the reset may have been a power cut.

# The timer is set to 10 s, so a much earlier reset had another cause.
EARLIEST_RESET_SECONDS=5
LATEST_RESET_SECONDS=30
TRIAL_SECONDS=60

test_is_running() {
  grep -qsx '[^ ]* running' "$TIMER/test"
}

# Starts the test with the ID $1 for the driver $2. A request that is repeated does not start another.
start_test() {
  case $1 in '' | *[!A-Za-z0-9-]*) refuse failed 'The ID must consist of letters, digits and hyphens.' ;; esac
  if grep -qs -e "^$1 " "$TIMER/test"; then timer_facts; return; fi
  choose_driver "$2"
  if ! vms=$(timeout 60 qm list) || ! containers=$(timeout 60 pct list); then refuse failed 'The guests could not be listed.'; fi
  guests=$({
    echo "$vms" | awk 'NF > 5 && $(NF - 3) == "running" { print $1 }'
    echo "$containers" | awk '$2 == "running" { print $1 }'
  } | paste -s -d ,)
  turn_timer_on
  rm -f "$TIMER/seconds" "$TIMER/repeated"
  if ! { persist "$TIMER/guests" "$guests" && persist "$TIMER/test" "$1 running" && systemctl --no-block reboot; }; then
    rm -f "$TIMER/guests" "$TIMER/test"
    turn_timer_off
    refuse failed 'The node could not save the test or reboot, so the timer is turned off.'
  fi
  timer_facts
}

record_test() {
  read -r id _ <"$TIMER/test"
  persist "$TIMER/test" "$id $1"
}

# Ends the test with the result $1 for the reason $2, and fails.
fail_test() {
  reason=$2
  if [ "$1" = failed ] && [ "$(owners_module)" = "$driver" ]; then
    reason="$2; remove WATCHDOG_MODULE=$driver from /etc/default/pve-ha-manager and reboot to get softdog"
  fi
  turn_timer_off
  record_test "$1 $reason"
  log warning "hardware timer: failed its test: $reason"
  return 1
}

# Takes the test one step further at boot. Fails if the timer must not be loaded. Sets `reset_seconds` if the trial
# has ended with a reset in time.
continue_test() {
  if [ ! -e "$TIMER/seconds" ]; then
    [ ! -e "$RUN/unclean" ] || fail_test interrupted 'the node did not shut down cleanly before the test' || return
    persist "$TIMER/seconds" '' || fail_test interrupted 'the disk is full or read-only' || return
    touch "$RUN/timer-trial"
    return
  fi
  seconds=$(grep -axE '[0-9]+' "$TIMER/seconds" | tail -n 1)
  if [ "${seconds:-0}" -gt "$TRIAL_SECONDS" ]; then
    fail_test failed "$driver did not reset the node within $TRIAL_SECONDS s"
  elif [ ! -e "$RUN/unclean" ] || grep -qa ended "$TIMER/seconds" || [ "${seconds:-0}" -lt "$EARLIEST_RESET_SECONDS" ]; then
    fail_test interrupted 'the test ended before the timer could reset the node'
  elif [ "$seconds" -gt "$LATEST_RESET_SECONDS" ]; then
    fail_test failed "$driver took $seconds s to reset the node, and $LATEST_RESET_SECONDS s is the limit"
  else
    reset_seconds=$seconds
  fi
}

# Judges a reset that came in time, after $1 seconds, once the driver is loaded. A power cut looks the same unless the
# timer reports that it has fired. Many timers never do, so they have to reset the node a second time.
judge_reset() {
  if [ -e "$RUN/timer-reset" ] || [ -e "$TIMER/repeated" ]; then
    persist "$TIMER/proof" "$(date +%s) $1"
    record_test passed
    log notice "hardware timer: passed its test: $driver reset the node after $1 s"
  elif persist "$TIMER/seconds" '' && persist "$TIMER/repeated" yes; then
    touch "$RUN/timer-trial"
    log notice "hardware timer: repeating the test, because $driver does not confirm that it caused the reset"
  else
    rm -f "$RUN/timer-loaded"
    fall_back 'the disk is full or read-only'
  fi
}

# Suspends watchdog-mux and writes down each second until the reset. However this ends, systemd reboots the node.
run_trial() {
  [ -e "$RUN/timer-trial" ] && [ -e "$RUN/timer-loaded" ] || return 1
  # watchdog-mux opens its socket once it has set the timer. The directory exists while HA holds its watchdog.
  for _ in $(seq 60); do
    if [ -S /run/watchdog-mux.sock ] && [ ! -e /run/watchdog-mux.active ]; then break; fi
    sleep 1
  done
  log notice 'hardware timer: suspending watchdog-mux for the test'
  journalctl --sync
  sync
  mux=$(systemctl show -p MainPID --value watchdog-mux.service)
  [ "${mux:-0}" -gt 0 ] && [ ! -e /run/watchdog-mux.active ] || return 1
  readlink "/proc/$mux/fd/"* | grep -qx /dev/watchdog || return 1
  trap 'kill -CONT "$mux"; echo ended >>"$TIMER/seconds"; sync "$TIMER/seconds"' EXIT
  trap 'exit 1' TERM
  kill -STOP "$mux" || return
  started=$(now) seconds=0
  while [ "$seconds" -le "$TRIAL_SECONDS" ] && test_is_running; do
    seconds=$(($(now) - started + 1))
    echo "$seconds" >>"$TIMER/seconds" && sync "$TIMER/seconds" || return
    sleep 0.5
  done
}

# Starts the guests that ran before the test. Proxmox has already started those that start at boot, and skips them.
start_tested_guests() {
  if test_is_running; then return 0; fi
  guests=$(contents "$TIMER/guests")
  rm -f "$TIMER/guests"
  [ -z "$guests" ] || pvesh --nooutput create /nodes/localhost/startall --force 1 --vms "$guests"
}
