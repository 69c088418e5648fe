# shellcheck shell=bash source-path=SCRIPTDIR
# One run of the repair $1: cards, rescue or services. If something is wrong, the run becomes the repair. Otherwise it
# waits until that may have changed, and ends without acting. A timer does not fire while its service runs, and starts
# the next run as soon as its interval allows, however the last one ended.
#
# This needs bash for `read -t`, which waits without starting a process.
set -u
# The hooks of ifreload must not inherit these.
export -n NAME LIB STATE RUN
. "$LIB/records.sh"

REPAIR=$1
# The longest wait in seconds, which limits the harm of a missed event or a stuck follower.
MAX_WAIT=300
# Seconds between two looks at what no follower reports. None may exceed the interval of its timer.
# Cards have nothing to look at.
declare -A LOOK_INTERVALS=([cards]=$MAX_WAIT [services]=20 [rescue]=30)

# Starts a command whose output is kept on descriptor 3. It ends with this process, even under KillMode=process.
# The signal would never come if this process had ended before setpriv asked for it.
follow() {
  # shellcheck disable=SC2016
  exec 3< <(exec setpriv --pdeathsig KILL sh -c '[ "$PPID" = "$0" ] && exec "$@"' $$ "$@" 2>&1)
  follower=$!
}

repair() {
  [ -z "${follower:-}" ] || kill "$follower" 2>/dev/null
  exec "/usr/sbin/$NAME" "$REPAIR" 3<&-
}

# Waits until the follower prints a line that matches $2, or ends, or until the function $1 fails. That function must not
# start a process.
wait_while() {
  local waited interval=${LOOK_INTERVALS[$REPAIR]}
  if [ $# = 2 ]; then
    exec 7< <(exec grep --text --max-count 1 -E "$2" <&3)
  else
    # Nothing is ever written to this pipe.
    exec 7<> <(:)
    wait $!
  fi
  for ((waited = 0; waited < MAX_WAIT; waited += interval)); do
    read -r -t "$interval" -u 7 _
    case $? in
      0) return ;;
      1) log_once "$REPAIR-follower" "listener: the follower for $REPAIR has ended, and is started again"; return ;;
    esac
    "$1" || return 0
  done
}

# The follower begins with the lines that the check has read, so none can fall between the two.
listen_for_cards() {
  . "$LIB/network-cards.sh"
  if [ -e "$PORT_IN_RESET" ] || [ -n "$(hung_ports)" ]; then repair; fi
  follow journalctl --quiet --dmesg --output cat --since "-${HANG_WINDOW}s" --lines all --follow
  wait_while true 'Unit Hang|NETDEV WATCHDOG'
}

# After a dry run, the repair has a record to remove.
services_are_running() {
  local service pid
  for service in $RETRIED_SERVICES; do [ ! -e "$RUN/would-retry-$service" ] || return 1; done
  for pid in $main_pids; do [ -e "/proc/$pid" ] || return 1; done
}

# systemd cannot give up on a service whose main process lives. It shows the pid 0 for a service that has none.
listen_for_services() {
  . "$LIB/service-retry.sh"
  # shellcheck disable=SC2086
  main_pids=$(systemctl show --value -p MainPID $RETRIED_SERVICES) || repair
  services_are_running || repair
  wait_while services_are_running
}

# Sets `contents` to the names and the contents of the files. Modification times would miss a restored backup.
read_files() {
  local file text
  contents=
  for file; do
    [ -f "$file" ] || continue
    text=
    IFS= read -r -d '' text <"$file"
    contents+="$file $text"
  done 2>/dev/null
}

# shellcheck disable=SC2086
network_is_unchanged() {
  read_files $config_patterns && [ "$contents" = "$config" ] &&
    read_files "${link_files[@]}" && [ "$contents" = "$links" ] && rescue_has_no_records
}

# Waits until the follower's netlink socket has joined its groups.
await_subscription() {
  for _ in {1..20}; do
    grep -qE "^[^ ]+ +0 +$follower +0*[1-9a-f]" /proc/net/netlink && return
    sleep 0.05
  done
}

# Everything is noted before the check, so that a change during the check ends the wait.
listen_for_rescue() {
  local addresses device family kind events
  . "$LIB/settings.sh"
  . "$LIB/interfaces-file.sh"
  . "$LIB/network-rescue.sh"
  rescue_has_no_records || repair
  interfaces_files >/dev/null
  config_patterns="$SETTINGS $interfaces_patterns"
  # shellcheck disable=SC2086
  read_files $config_patterns
  config=$contents
  addresses=$(configured_addresses)
  # Router advertisements can renew an address every few seconds.
  case $addresses in
    *' 6 '*) follow ip -oneline monitor address ;;
    *) follow ip -4 -oneline monitor address ;;
  esac

  # Links are not followed, because each guest that starts or stops causes dozens of messages, also about its bridge.
  link_files=()
  while read -r device family _; do
    [ -n "$device" ] || continue
    link_files+=("/sys/class/net/$device/"{flags,carrier_up_count})
    [ "$family" = 4 ] || link_files+=("/proc/sys/net/ipv6/conf/$device/disable_ipv6")
  done <<<"$addresses"
  read_files "${link_files[@]}"
  links=$contents

  await_subscription
  # Checking the settings costs more than all the rest, so they are read only if they could excuse a loss.
  RESCUE_IGNORE=
  [ -z "$(lost_addresses "$addresses")" ] || {
    check_settings &>/dev/null && read_settings && [ -z "$(lost_addresses "$addresses")" ]
  } || repair

  # Renewals and the link-local addresses of guests' ports do not count. `ip` reports lost messages as an error.
  events='^Deleted .*( inet | scope [^l])|^netlink'
  # The check has to record a bridge's first lease.
  [[ $addresses != *dhcp* ]] || while read -r device family kind _; do
    if [ "$kind" != dhcp ] || [ -e "$STATE/leased-$device-$family" ]; then continue; fi
    events+="|^[0-9]+: $device +inet${family#4} .* scope global"
  done <<<"$(watched_addresses "$addresses")"
  wait_while network_is_unchanged "$events"
}

[ -d "$RUN" ] || repair
"listen_for_$REPAIR"
