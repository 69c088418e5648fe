# shellcheck shell=sh
# Makes the node reboot after a kernel panic, for PANIC_REBOOT and for the hardware timer. The change lasts for one boot.

PANIC=/proc/sys/kernel/panic
# This is longer than a hardware timer takes. A BMC's timer must expire before the reboot, or it would interrupt the next boot.
PANIC_SECONDS=30
# This file exists if the package has changed kernel.panic in this boot. Older versions use the same name.
PANIC_CHANGED=$RUN/timer-panic
# This file exists while PANIC_REBOOT needs the change. The timer's commands go by it, because they do not read the settings.
PANIC_WANTED=$RUN/panic-wanted
# The number of unclean boots since the node last stayed up for STABLE_SECONDS.
RECENT_CRASHES=$STATE/recent-crashes

# A value that the owner has set is kept, also if it is a 0 that came after our change.
reboot_on_panic() {
  if [ ! -e "$PANIC_CHANGED" ] && grep -qx 0 "$PANIC"; then touch "$PANIC_CHANGED" && echo "$PANIC_SECONDS" >"$PANIC"; fi
}

# Undoes `reboot_on_panic`, unless the timer or PANIC_REBOOT still needs it.
restore_panic() {
  if [ -e "$TIMER/driver" ] || [ -e "$PANIC_WANTED" ]; then return 0; fi
  if [ -e "$PANIC_CHANGED" ] && grep -qx "$PANIC_SECONDS" "$PANIC"; then echo 0 >"$PANIC"; fi
  rm -f "$PANIC_CHANGED"
}

# A node that panics in every boot must stop with the message on its screen, instead of crashing its guests all night.
is_crash_looping() {
  [ "$(read_counter "$RECENT_CRASHES")" -ge "$BRAKE_BOOTS" ]
}

apply_panic_setting() {
  if [ "$PANIC_REBOOT" = yes ] && ! is_crash_looping; then
    touch "$PANIC_WANTED" && reboot_on_panic
  else
    rm -f "$PANIC_WANTED" && restore_panic
  fi
}

panic_status() {
  delay=$(contents "$PANIC")
  if [ "$delay" -gt 0 ]; then
    show ok panic-reboot "a kernel panic reboots the node after $delay s"
  elif [ "$delay" -lt 0 ]; then
    show ok panic-reboot 'a kernel panic reboots the node at once'
  elif [ "$PANIC_REBOOT" = no ]; then
    show off panic-reboot 'the node stays down after a kernel panic'
  elif [ "$PANIC_REBOOT" = dry-run ]; then
    show off panic-reboot 'the node stays down after a kernel panic (dry-run)'
  elif is_crash_looping; then
    show warning panic-reboot "off after $BRAKE_BOOTS unclean boots in a short time, until the node has been up for an hour"
  else
    show warning panic-reboot "kernel.panic is 0, so the node stays down after a panic; run: sysctl kernel.panic=$PANIC_SECONDS"
  fi
}
