# shellcheck shell=sh
# Finds the board's watchdog timer, and loads and checks its driver. watchdog-mux loads a module only if /dev/watchdog is
# missing (pve-ha-manager b71218f), so none of Proxmox's settings has to change.

REBOOT_WATCHDOG=/run/systemd/system.conf.d/zz-$NAME.conf

# Prints "DRIVER LABEL" for each timer, best first. A BMC is last, because its timer keeps running through a reboot.
find_timers() {
  ids=$(cat /sys/bus/pci/devices/*/modalias 2>/dev/null)
  [ ! -e /sys/firmware/acpi/tables/WDAT ] || echo 'wdat_wdt ACPI WDAT'
  if grep -qsx platform:iTCO_wdt /sys/bus/platform/devices/*/modalias; then echo 'iTCO_wdt Intel TCO'; fi
  case $ids in *v00001002d00004385* | *v00001022d00007[89]0B*) echo 'sp5100_tco AMD SP5100' ;; esac
  case $ids in *v00008086d000025AB*) echo 'i6300esb Intel 6300ESB' ;; esac
  [ ! -e /sys/class/ipmi/ipmi0 ] || echo 'ipmi_watchdog BMC'
}

# Prints the driver behind /dev/watchdog without opening it, which would start the timer. The BMC's has no sysfs entry.
device_owner() {
  [ -e /dev/watchdog ] || return 0
  identity=$(cat /sys/class/watchdog/watchdog0/identity 2>/dev/null)
  case $identity in
    'SP5100 TCO timer') echo sp5100_tco ;;
    'i6300ESB timer') echo i6300esb ;;
    'Software Watchdog') echo softdog ;;
    '') if [ -d /sys/module/ipmi_watchdog ]; then echo ipmi_watchdog; else echo 'an unknown driver'; fi ;;
    *) echo "$identity" ;;
  esac
}

owners_module() {
  sed -n "s/^[[:space:]]*WATCHDOG_MODULE=[\"']*\([A-Za-z0-9_-]*\).*/\1/p" /etc/default/pve-ha-manager 2>/dev/null | tail -n 1
}

# Loads the driver $1 and does what watchdog-mux will do with it. If that fails, it prints the reason, and returns
# 2 if the timer may have been left running. Only an attempt shows whether a timer can be stopped.
load_driver() {
  if [ ! -e /dev/watchdog ]; then
    # By default, a panic extends the BMC's timer to 255 s, and it would then expire during the next boot.
    case $1 in ipmi_watchdog) options=panic_wdt_timeout=10 ;; *) options='' ;; esac
    timeout -k 1 30 modprobe "$1" ${options:+"$options"} >&2 || { echo "the module $1 could not be loaded"; return 1; }
    # udev may still be loading the driver of the chip that contains the timer.
    for _ in $(seq 15); do [ -e /dev/watchdog ] || sleep 1; done
  fi
  owner=$(device_owner)
  [ -n "$owner" ] || { echo "$1 found no timer; it may be turned off in the firmware"; return 1; }
  [ "$owner" = "$1" ] || { echo "/dev/watchdog belongs to $owner, which was loaded first"; return 1; }
  if grep -qsx '[1Y]' /sys/class/watchdog/watchdog0/nowayout "/sys/module/$1/parameters/nowayout"; then
    echo "$1 cannot be stopped, because nowayout is set"
    return 1
  fi
  # The requests are GETBOOTSTATUS, SETTIMEOUT and SETOPTIONS with DISABLECARD, from linux/watchdog.h.
  # shellcheck disable=SC2016
  answer=$(timeout -k 1 30 perl -e '
    open(my $device, ">", "/dev/watchdog") or print("could not be opened: $!"), exit;
    my ($status, $seconds, $stop) = map { pack "i", $_ } 0, 10, 1;
    ioctl $device, 0x80045702, $status;
    my $accepts = ioctl($device, 0xc0045706, $seconds) && unpack("i", $seconds) == 10;
    my $stops = ioctl $device, 0x80045704, $stop;
    syswrite $device, "V";
    print !$stops ? "cannot be stopped" : !$accepts ? "does not accept 10 s" : unpack("i", $status) & 0x20 ? "reset" : "ok"')
  case $answer in
    ok) ;;
    reset) touch "$RUN/timer-reset" ;;
    '' | 'cannot be stopped') echo "$1 ${answer:-did not respond}"; return 2 ;;
    *) echo "$1 $answer"; return 1 ;;
  esac
  # systemd would start the timer again for the end of a reboot. Some timers reject its 10 minutes and stay at 10 s, and
  # a BMC's would run on into the next boot's fsck.
  mkdir -p "${REBOOT_WATCHDOG%/*}"
  printf '[Manager]\nRebootWatchdogSec=0\nKExecWatchdogSec=0\n' >"$REBOOT_WATCHDOG" && systemctl daemon-reload && return
  rm -f "$REBOOT_WATCHDOG"
  echo 'RebootWatchdogSec could not be turned off'
  return 1
}

# Replaces the driver $1 with softdog, or with another module that the owner has chosen. Fails if $1 keeps the device.
replace_driver() {
  timeout -k 1 30 modprobe -r -q "$1"
  [ "$(device_owner)" != "$1" ] || return 1
  for module in $(owners_module) softdog; do
    [ "$module" = "$1" ] || [ -e /dev/watchdog ] || timeout -k 1 30 modprobe "$module"
  done
  return 0
}
