# shellcheck shell=sh
# Restores the lost address of a bridge. It never runs ifdown, which would permanently detach the guests' ports.

# ifup, ifdown and ifreload truncate and lock this file (ifupdown2 3.0.0, ifupdown/utils.py).
IFUPDOWN_LOCK=/run/network/.lock
# Each reload affects every interface, including corosync's, and after three failures another is unlikely to help.
MAX_RELOADS=3

# After a loss, the rescue has records to remove.
rescue_has_no_records() {
  [ ! -e "$RUN/lost-since" ] && [ ! -e "$RUN/rescue-failures" ]
}

rescue() {
  [ "$NETWORK_RESCUE" != no ] || return 0
  exec 9>"$RUN/rescue.lock"
  flock -n 9 || { log notice 'network rescue: another rescue is already running'; return 0; }
  lost=$(lost_addresses "$(configured_addresses)")
  if [ -z "$lost" ]; then
    rm -f "$RUN/lost-since" "$RUN/rescue-failures"
    return 0
  fi
  due=$(past_grace_period "$lost")
  if [ -z "$due" ] || network_is_changing; then return 0; fi
  if [ -e "$RUN/rescued-at" ] && [ $(($(now) - $(read_counter "$RUN/rescued-at"))) -lt "$RESCUE_INTERVAL" ]; then return 0; fi
  store "$RUN/rescued-at" "$(now)" || return
  if [ "$NETWORK_RESCUE" = dry-run ]; then
    log warning "network rescue: dry run, would restore $(describe "$due")"
    return 0
  fi
  restore "$due"
  refresh_soon
}

# Prints those of the configured addresses $1 that belong to bridges or to the VLANs on them.
watched_addresses() {
  printf '%s\n' "$1" | while read -r device rest; do
    case " $RESCUE_IGNORE " in *" $device "*) continue ;; esac
    for bridge in "/sys/class/net/$device/bridge" "/sys/class/net/$device"/lower_*/bridge; do
      if [ -d "$bridge" ]; then echo "$device $rest" && break; fi
    done
  done
}

# Prints those of the configured addresses $1 that need a rescue.
lost_addresses() {
  watched_addresses "$1" | while read -r device family addresses rest; do
    grep -qsx 1 "/sys/class/net/$device/carrier" || continue
    [ "$family" = 4 ] || grep -qsx 0 "/proc/sys/net/ipv6/conf/$device/disable_ipv6" || continue
    if is_lost "$device" "$family" "$addresses"; then echo "$device $family $addresses $rest"; fi
  done
}

# The arguments are DEVICE FAMILY ADDRESSES.
is_lost() {
  current=$(addresses_on "$@")
  if [ "$3" = dhcp ]; then
    # A bridge that has never had a lease is probably on a network without a server, so its first one is recorded.
    leased=$STATE/leased-$1-$2
    [ -z "$current" ] || [ -e "$leased" ] || touch "$leased"
    [ -z "$current" ] && [ -e "$leased" ]
  else
    # If the bridge has another address, or another interface has this one, an administrator is probably making changes.
    [ -z "$current" ] && [ -z "$(ip -o address show to "${3%%[/,]*}")" ]
  fi
}

# Prints the current addresses of a device. The arguments are DEVICE FAMILY ADDRESSES. An address from a router
# advertisement does not count as a replacement for a static one.
addresses_on() {
  case $2:$3 in
    4:* | 6:dhcp) ip "-$2" -o address show dev "$1" scope global ;;
    *) ip -6 -o address show dev "$1" scope global permanent ;;
  esac
}

# Records when each address was first found missing, and prints those whose grace period has expired.
past_grace_period() {
  : >"$RUN/lost-since.new"
  printf '%s\n' "$1" | while read -r device family addresses rest; do
    since=$(awk -v key="$device/$family" '$1 == key { print $2 }' "$RUN/lost-since" 2>/dev/null)
    since=${since:-$(now)}
    echo "$device/$family $since" >>"$RUN/lost-since.new"
    if [ "$addresses" = dhcp ]; then grace=$RESCUE_DHCP_GRACE; else grace=$RESCUE_GRACE; fi
    [ $(($(now) - since)) -lt "$grace" ] || echo "$device $family $addresses $rest"
  done
  mv -f "$RUN/lost-since.new" "$RUN/lost-since"
}

network_is_changing() {
  case $(systemctl is-active networking.service) in *ing) return 0 ;; esac
  [ -e "$IFUPDOWN_LOCK" ] && ! flock -n "$IFUPDOWN_LOCK" true
}

restore() {
  add_addresses "$1"
  if is_restored "$1" 0; then
    rescued "$1" 'by adding what was missing'
    return
  fi
  reason=$(reason_not_to_reload)
  if [ -z "$reason" ]; then
    # A dhclient started by ifreload keeps running, so it must not inherit the lock.
    timeout -k 5 120 ifreload -a </dev/null >"$RUN/ifreload.log" 2>&1 9>&-
    case $1 in *' dhcp '*) patience=$RESCUE_DHCP_GRACE ;; *) patience=0 ;; esac
    if is_restored "$1" "$patience"; then
      rescued "$1" 'by ifreload -a'
      return
    fi
    reason="ifreload -a did not help, see $RUN/ifreload.log"
  fi
  # The watchdog raises an alert for "failed to", so only the first failure uses that wording.
  if [ -e "$RUN/rescue-failures" ]; then verb='still cannot'; else verb='failed to'; fi
  log warning "network rescue: $verb restore $(describe "$1"): $reason"
  count "$RUN/rescue-failures"
  count "$STATE/rescues-failed"
}

rescued() {
  count "$STATE/rescues-restored"
  rm -f "$RUN/lost-since" "$RUN/rescue-failures"
  log warning "network rescue: restored $(describe "$1") $2 (rescue $(read_counter "$STATE/rescues-restored") on this node)"
}

add_addresses() {
  printf '%s\n' "$1" | while read -r device family addresses gateway metric; do
    [ "$addresses" != dhcp ] || continue
    for address in $(echo "$addresses" | tr , ' '); do ip "-$family" address add "$address" dev "$device"; done
    has_route "$family" "$gateway" ||
      ip "-$family" route add default via "$gateway" dev "$device" metric "$metric" proto kernel onlink
  done
}

# Succeeds if the address family $1 already has a default route, or if no gateway $2 is configured. An existing default
# route is never replaced.
has_route() {
  [ "$2" = - ] || [ -n "$(ip "-$1" route show default)" ]
}

# Waits up to $2 seconds for the addresses in $1 to be present. It pauses before checking, which gives IPv6 time to
# detect a duplicate and shows whether the address is removed again.
is_restored() {
  deadline=$(($(now) + $2))
  until sleep 2 && all_present "$1"; do
    [ "$(now)" -lt "$deadline" ] || return 1
  done
}

all_present() (
  printf '%s\n' "$1" | while read -r device family addresses gateway _; do
    addresses_on "$device" "$family" "$addresses" | grep -qv dadfailed || exit 1
    has_route "$family" "$gateway" || exit 1
  done
)

reason_not_to_reload() {
  if ! command -v ifreload >/dev/null; then
    echo 'ifupdown2 is not installed'
  elif [ "$(read_counter "$RUN/rescue-failures")" -ge "$MAX_RELOADS" ]; then
    echo "ifreload -a is not run again after $MAX_RELOADS failures"
  elif interfaces_files | xargs -r -d '\n' -I FILE find -H FILE -newer "$IFUPDOWN_LOCK" 2>/dev/null | grep -q .; then
    echo 'ifreload -a would also apply pending edits of /etc/network/interfaces'
  elif reload_drops_guests; then
    echo "ifreload -a would disconnect guests, since this ifupdown2 is not Proxmox's"
  fi
}

# Debian's ifupdown2 removes every bridge port that the configuration neither lists nor matches with
# bridge-ports-condone-regex (3.0.0, addons/bridge.py). Proxmox's build keeps guest ports.
reload_drops_guests() {
  case $(dpkg-query -W -f '${Version}' ifupdown2 2>/dev/null) in *pmx* | *pve*) return 1 ;; esac
  for path in /sys/class/net/*/brif/*; do
    case ${path##*/} in tap* | veth* | fwpr*) ;; *) continue ;; esac
    bridge=$(basename "${path%/brif/*}")
    [ -n "$(interface_option "$bridge" bridge-ports)" ] || continue
    condoned=$(interface_option "$bridge" bridge-ports-condone-regex)
    echo "${path##*/}" | grep -qE "^(${condoned:-\$})" || return 0
  done
  return 1
}

describe() {
  printf '%s\n' "$1" | awk '{ printf "%s%s on %s", comma, ($3 == "dhcp" ? "the DHCP address" : $3), $1; comma = ", " }'
}

rescue_status() {
  [ "$NETWORK_RESCUE" != no ] || { show off network-rescue 'turned off'; return; }
  configured=$(configured_addresses)
  bridges=$(watched_addresses "$configured" | cut -d ' ' -f 1 | uniq | paste -s -d ' ')
  if ! systemctl --quiet is-active "$NAME-rescue.timer"; then
    show warning network-rescue "the systemd timer is not running: run $NAME apply"
  elif [ -z "$bridges" ]; then
    show off network-rescue 'no bridge is configured with an address'
  elif [ "$NETWORK_RESCUE" = dry-run ]; then
    show off network-rescue "dry run: monitoring $bridges, logging only"
  else
    show ok network-rescue "monitoring $bridges; $(read_counter "$STATE/rescues-restored") restored, $(read_counter "$STATE/rescues-failed") failed"
  fi
  lost=$(lost_addresses "$configured")
  [ -z "$lost" ] || show warning network-rescue "missing now: $(describe "$lost")"
}
