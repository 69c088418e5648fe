# shellcheck shell=sh
# Turns the hardware timer on and off, and decides at each boot whether watchdog-mux gets it.

# The timer is enabled while $TIMER/driver exists.
TIMER=$STATE/timer
BRAKE_BOOTS=3
STABLE_SECONDS=3600

contents() {
  cat "$1" 2>/dev/null
}

# Like `store`, but the file survives a reset.
persist() {
  store "$1" "$2" && sync "$1" "${1%/*}"
}

refuse() {
  echo "refused $1 $2"
  exit 1
}

mux_is_masked() {
  systemctl is-enabled watchdog-mux.service 2>/dev/null | grep -q ^masked
}

takes_ha_services() {
  [ -e /etc/corosync/corosync.conf ] || grep -qsE '^[a-z]+:' /etc/pve/ha/resources.cfg
}

# Sets `driver`, `state` and `problem`.
read_timer() {
  driver=$(contents "$TIMER/driver") problem=''
  if mux_is_masked; then state=disarmed
  elif [ -e "$TIMER/braked" ]; then state=braked problem=$(contents "$TIMER/braked")
  elif [ -z "$driver" ]; then
    if [ -e "$RUN/timer-loaded" ]; then state=ending; else state=off; fi
  elif [ -e "$RUN/timer-problem" ]; then state=fallback problem=$(contents "$RUN/timer-problem")
  elif [ "$(contents "$RUN/timer-loaded")" != "$driver" ] || [ "$(device_owner)" != "$driver" ]; then state=pending
  elif systemctl --quiet is-active watchdog-mux.service; then state=active
  else state=fallback problem='watchdog-mux is not running'
  fi
}

# Prints the `KEY VALUE` lines that the watchdog parses.
timer_facts() {
  read_timer
  find_timers | sed 's/^/found /'
  echo "state $state"
  [ -z "$problem" ] || echo "problem $problem"
  if takes_ha_services; then echo 'ha yes'; else echo 'ha no'; fi
  echo "panic $(contents "$PANIC")"
  for fact in driver proof test; do contents "$TIMER/$fact" | sed "s/^/$fact /"; done
  contents "$RUN/timer-last-boot" | sed 's/^/last-boot /'
}

timer_status() {
  read_timer
  case $state in
    active)
      if [ -s "$TIMER/proof" ]; then
        read -r at seconds <"$TIMER/proof"
        show ok hardware-timer "$driver is in use; it reset the node after $seconds s in a test on $(date -d "@$at" +%F)"
      else
        show warning hardware-timer "$driver is in use but unproved: run proxmox-watchdog node-watchdog test"
      fi ;;
    pending) show ok hardware-timer "$driver will be used from the next boot" ;;
    fallback) show warning hardware-timer "not in use: $problem" ;;
    braked) show warning hardware-timer "$problem" ;;
    ending) show off hardware-timer 'turned off, but in use until the next boot' ;;
    disarmed) show off hardware-timer 'watchdog-mux is masked' ;;
    off) show off hardware-timer "turned off$(sed -nE 's/^\S+ (failed|interrupted) /; its test failed: /p' "$TIMER/test" 2>/dev/null)" ;;
  esac
}

# Sets `driver` to $1, or else to the enabled or the best one. Refuses if it cannot be used.
choose_driver() {
  if test_is_running; then refuse testing 'A test of the timer is running.'; fi
  if mux_is_masked; then refuse disarmed 'The watchdog is disarmed for good: watchdog-mux is masked. Arm it first.'; fi
  systemctl cat watchdog-mux.service >/dev/null 2>&1 || refuse no-mux 'watchdog-mux is not installed.'
  [ "$(systemctl show -p RuntimeWatchdogUSec --value)" = 0 ] ||
    refuse in-use 'systemd would take the timer from watchdog-mux. Turn off RuntimeWatchdogSec first.'
  found=$(find_timers | cut -d ' ' -f 1)
  [ -n "$found" ] || refuse no-timer 'No supported timer was found. It may be turned off in the firmware.'
  driver=${1:-$(contents "$TIMER/driver" || echo "$found" | head -n 1)}
  echo "$found" | grep -qxF -e "$driver" || refuse no-timer "The board has no timer for $driver."
}

is_proved() {
  [ -s "$TIMER/proof" ] && [ "$(contents "$TIMER/driver")" = "$driver" ]
}

turn_timer_on() {
  [ "$(contents "$TIMER/driver")" = "$driver" ] || rm -f "$TIMER/proof" "$RUN/timer-problem"
  if ! { mkdir -p "$TIMER" && systemctl --quiet --no-reload enable "$NAME-timer.service" && persist "$TIMER/driver" "$driver"; }; then
    turn_timer_off
    refuse failed 'The setting could not be saved, so the timer is turned off. Is the disk full?'
  fi
  rm -f "$TIMER/braked" "$TIMER/crashes"
  reboot_on_panic
}

# The driver stays loaded, because watchdog-mux must never be restarted on a running node.
turn_timer_off() {
  systemctl --quiet --no-reload disable "$NAME-timer.service"
  rm -f "$TIMER/driver" "$TIMER/proof" "$TIMER/crashes" "$TIMER/braked" "$RUN/timer-problem" || return
  restore_panic
  [ ! -d "$TIMER" ] || sync "$TIMER"
}

timer_enable() {
  choose_driver "$1"
  if takes_ha_services && ! is_proved; then
    refuse needs-test 'This node can run HA services, whose fencing needs a timer that is known to work. The test enables it.'
  fi
  turn_timer_on
  timer_facts
}

timer_disable() {
  if test_is_running; then fail_test interrupted 'the timer was turned off during the test' >&2; fi
  turn_timer_off || refuse failed 'The setting could not be removed.'
}

# Runs before watchdog-mux starts.
timer_boot() {
  driver=$(contents "$TIMER/driver") || return 0
  if systemctl --quiet is-active watchdog-mux.service; then return 0; fi
  if mux_is_masked; then
    if test_is_running; then fail_test interrupted 'watchdog-mux was masked during the test'; fi
    return 0
  fi
  # This has already run, unless the settings are invalid. Without the marker, the brake would not see a reset.
  WITNESSES=no
  locked boot note_boot || { fall_back 'the disk is full or read-only'; return; }
  reset_seconds=''
  if test_is_running; then
    continue_test || return 0
  elif [ -e "$RUN/unclean" ]; then
    store "$RUN/timer-last-boot" unclean
    crashes=$(($(read_counter "$TIMER/crashes") + 1))
    if [ "$crashes" -ge "$BRAKE_BOOTS" ] || ! persist "$TIMER/crashes" "$crashes"; then
      turn_timer_off
      persist "$TIMER/braked" "turned off after $crashes unclean boots in a short time"
      log warning "hardware timer: turned off after $crashes unclean boots in a short time"
      return
    fi
  fi
  reboot_on_panic
  if takes_ha_services && ! is_proved && ! test_is_running; then
    fall_back 'the node has joined a cluster, and the timer has not been tested'
  elif problem=$(load_driver "$driver"); then
    store "$RUN/timer-loaded" "$driver"
    log notice "hardware timer: watchdog-mux will use $driver"
    [ -z "$reset_seconds" ] || judge_reset "$reset_seconds"
    if [ -e "$RUN/timer-last-boot" ] && [ -e "$RUN/timer-reset" ]; then
      store "$RUN/timer-last-boot" reset
      log warning "hardware timer: reset the node ($driver)"
    fi
  elif [ $? = 2 ]; then
    escape_running_timer "$problem"
  else
    fall_back "$problem"
  fi
}

# Unloading the driver would not stop the hardware, which would reset the node once its guests have started. The node
# therefore reboots before they start, without the timer. If that cannot be saved, watchdog-mux gets the timer and feeds it.
escape_running_timer() {
  store "$RUN/timer-problem" "$1"
  if test_is_running; then fail_test failed "$1"; fi
  turn_timer_off || return
  persist "$TIMER/braked" "turned off: $1"
  log warning "hardware timer: fell back to softdog: $1, so it is turned off and the node reboots once"
  journalctl --sync
  systemctl --no-block reboot
}

fall_back() {
  store "$RUN/timer-problem" "$1"
  log warning "hardware timer: fell back to softdog: $1"
  if test_is_running; then fail_test failed "$1"; fi
  if replace_driver "$driver"; then
    rm -f "$RUN/timer-trial"
  elif turn_timer_off; then
    persist "$TIMER/braked" "turned off: $1, and it could not be unloaded"
    systemctl --no-block reboot
  fi
}

# The brake counts unclean boots until the node has stayed up for a while. It needs no clock, which a reset may upset.
release_brake() {
  [ "$(now)" -lt "$STABLE_SECONDS" ] || rm -f "$TIMER/crashes" "$RECENT_CRASHES"
}
