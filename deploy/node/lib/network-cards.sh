# shellcheck shell=sh
# Resets a network card whose transmit queue is stuck, and turns off the offloads that often cause that.
# A reset takes the link down for seconds, or for half a minute with spanning tree, which can get a healthy node fenced.
# The port is therefore never reset if any check gives an inconclusive result.

NET=/sys/class/net
# The maximum age of a hang report in seconds. The drivers repeat the report every 2 to 5 seconds.
HANG_WINDOW=30
# Seconds between the two checks before a reset. This gives the driver time to recover by itself.
HANG_PAUSE=5
# Seconds to wait for a peer to respond after a reset.
RESET_PATIENCE=45
# The minimum number of seconds between two resets. It is longer than HANG_WINDOW, so each reset requires a hang report
# that is newer than the previous reset.
RESET_INTERVAL=90
RESET_PERIOD=86400
COROSYNC_CONF=/etc/corosync/corosync.conf
# This file contains "PORT MASTER". It is written just before a port is taken down, and removed once the port is
# restored.
PORT_IN_RESET=$RUN/port-in-reset

watch_cards() {
  exec 9>"$RUN/cards.lock"
  flock -n 9 || return 0
  bring_port_back
  [ "$CARD_RESET" != no ] || return 0
  for port in $(hung_ports); do
    if needs_reset "$port" && may_reset "$port" && sleep "$HANG_PAUSE" && needs_reset "$port"; then reset_port "$port"; fi
  done
}

# Prints the bus address of a port. Bridges, bonds, VLANs and guest interfaces have no bus address.
bus_address() {
  [ -e "$NET/$1/device" ] && basename "$(readlink -f "$NET/$1/device")"
}

driver_of() {
  basename "$(readlink -f "$NET/$1/device/driver")"
}

physical_ports() {
  for path in "$NET"/*; do
    if bus_address "${path##*/}" >/dev/null; then echo "${path##*/}"; fi
  done
}

master_of() {
  [ ! -e "$NET/$1/master" ] || basename "$(readlink "$NET/$1/master")"
}

# Prints the physical ports for which the kernel has just reported a hang. A link change after the report means that the
# driver has already reset the port. igb and igc log only the bus address, and older kernels log the port name after
# "NETDEV WATCHDOG:".
hung_ports() {
  kernel_log=$(timeout 5 journalctl --quiet --dmesg --output cat --since "-${HANG_WINDOW}s" 2>/dev/null)
  case $kernel_log in *'Unit Hang'* | *'NETDEV WATCHDOG'*) ;; *) return 0 ;; esac
  for candidate in $(physical_ports); do
    printf '%s\n' "$kernel_log" | awk -v port="$candidate" -v bus="$(bus_address "$candidate")" '
      $3 != port ":" && $2 != port ":" && $2 != bus ":" && !($1 == "NETDEV" && $3 == port) { next }
      /Detected (Hardware|Tx) Unit Hang|NETDEV WATCHDOG: .*transmit queue [0-9]+ timed out/ { hung = 1 }
      /Link is (Up|Down)/ { hung = 0 }
      END { if (hung) print port }'
  done
}

needs_reset() {
  # No carrier means that the cable is unplugged, the link is being negotiated, or an administrator has taken the port
  # down.
  grep -qsx 1 "$NET/$1/carrier" || return 1
  [ ! -e "$PORT_IN_RESET" ] && ! network_is_changing || return 1
  case $(peers_through "$1") in
    unreachable) hung_ports | grep -qxF "$1" ;;
    reachable) return 1 ;;
    *)
      log_once "$1-unclear" "network card: $1 reports a hang, but is not reset: no peer can be pinged through it to confirm that"
      return 1
      ;;
  esac
}

# Prints the addresses of the cluster's nodes, the default gateways and CARD_PEERS.
peer_addresses() {
  {
    awk '$1 ~ /^ring[0-7]_addr:$/ { print $2 }' "$COROSYNC_CONF" 2>/dev/null
    { ip -4 route show default; ip -6 route show default; } | awk '$2 == "via" && $3 !~ /^fe80:/ { print $3 }'
    echo "$CARD_PEERS" | tr ' ' '\n'
  } | while read -r peer; do
    case $peer in
      '') ;;
      *:*) echo "$peer" ;;
      *[!0-9.]*) timeout 1 getent hosts "$peer" | awk '{ print $1; exit }' ;;
      *) echo "$peer" ;;
    esac
  done
}

# Prints "ADDRESS DEVICE" for the next hop to each peer whose route leads through the port $1.
hops_through() {
  for peer in $(peer_addresses); do
    route=$(ip -o route get "$peer" 2>/dev/null) || continue
    device=$(word_after dev "$route") hop=$(word_after via "$route")
    if is_on_port "$NET/$device" "$1"; then echo "${hop:-$peer} $device"; fi
  done | sort -u
}

is_on_port() {
  [ "${1##*/}" != "$2" ] && [ "${1##*/}" != "lower_$2" ] || return 0
  for lower in "$1"/lower_*; do
    if [ -d "$lower" ] && is_on_port "$lower" "$2"; then return 0; fi
  done
  return 1
}

# Prints "reachable" if any peer responds through the port $1, "unreachable" if none does, and otherwise nothing.
peers_through() {
  hops_through "$1" | {
    while read -r hop device; do try_hop "$hop" "$device" & done
    wait
  } | awk '{ seen[$1] } END { if ("reachable" in seen) print "reachable"; else if ("unreachable" in seen && !("error" in seen)) print "unreachable" }'
}

try_hop() {
  # A firewall may drop pings, but a reply to a new ARP request also proves that the port can transmit.
  ip neigh flush to "$1" dev "$2" 2>/dev/null
  ping -n -c 3 -i 0.3 -W 1 -I "$2" "$1" >/dev/null 2>&1
  outcome=$?
  neighbour=$(ip neigh show to "$1" dev "$2")
  # Ignore a router that runs as a guest on this node, because it responds even if the port is dead.
  if is_local_guest "$(word_after lladdr "$neighbour")"; then return 0; fi
  case $outcome:$neighbour in
    0:* | *REACHABLE*) echo reachable ;;
    1:*) echo unreachable ;;
    *) echo error ;;
  esac
}

is_local_guest() {
  [ -n "$1" ] && bridge fdb show 2>/dev/null | grep -qE "^$1 dev (tap|veth|fwpr)[0-9]"
}

# Prints the path of the file that records the uptime at each reset of the port $1. Dry runs use a separate file, so
# that they do not count toward the limit for real resets.
resets_file() {
  echo "$RUN/resets-$1-$CARD_RESET"
}

recent_resets() {
  awk -v since="$(($(now) - $2))" '$1 > since { count++ } END { print count + 0 }' "$(resets_file "$1")" 2>/dev/null || echo 0
}

may_reset() {
  [ "$(recent_resets "$1" "$RESET_INTERVAL")" = 0 ] || return 1
  [ "$(recent_resets "$1" "$RESET_PERIOD")" -ge "$CARD_RESET_LIMIT" ] || return 0
  [ "$CARD_RESET" = dry-run ] ||
    log_once "$1-limit" "network card: $1 still hangs: it is not reset again, because the limit of $CARD_RESET_LIMIT in 24 hours is reached"
  return 1
}

reset_port() {
  now >>"$(resets_file "$1")" || return
  if [ "$CARD_RESET" = dry-run ]; then
    log warning "network card: dry run, would reset $1"
    return 0
  fi
  master=$(master_of "$1")
  routes=$(routes_to_keep "$1")
  store "$PORT_IN_RESET" "$1 $master" || return
  log notice "network card: resetting $1, because it hangs and no peer responds through it"
  # Stopping the unit must not leave the port down.
  trap '' HUP INT TERM
  ip link set dev "$1" down
  bring_port_back
  # Most of these routes still exist, so errors are expected.
  printf '%s\n' "$routes" | while read -r route; do
    # shellcheck disable=SC2086
    [ -z "$route" ] || ip $route 2>/dev/null
  done
  trap - HUP INT TERM
  locked offloads turn_offloads_off
  if problem=$(problem_after_reset "$1"); then
    count "$STATE/card-resets-failed"
    log warning "network card: $1 still hangs after a reset: $problem"
  else
    count "$STATE/card-resets-restored"
    log warning "network card: $1 hung and works again after a reset${master:+, as a port of $master} (reset $(recent_resets "$1" "$RESET_PERIOD") of $CARD_RESET_LIMIT in 24 hours)"
  fi
  refresh_soon
}

# Prints the `ip` arguments that restore the routes of the port $1 and its VLANs, because the kernel deletes these
# routes when the port goes down. It also tells the kernel to keep the IPv6 addresses of these interfaces.
routes_to_keep() {
  for path in "$NET/$1" "$NET/$1"/upper_*; do
    device=${path##*/}
    device=${device#upper_}
    if [ ! -d "$path" ] || [ "$device" = "$(master_of "$1")" ]; then continue; fi
    { echo 1 >"/proc/sys/net/ipv6/conf/$device/keep_addr_on_down"; } 2>/dev/null
    for family in 4 6; do
      # Reverse the order, because the default route is listed first but may depend on the other routes.
      ip "-$family" route show table all dev "$device" | grep -v -e 'table local' -e 'proto ra' | tac |
        sed "s/^/-$family route add /; s/\$/ dev $device/"
    done
  done
}

# Brings up the port that a reset took down, and returns it to its bridge or bond. Every run retries this until it
# succeeds.
bring_port_back() {
  [ -e "$PORT_IN_RESET" ] || return 0
  read -r returning owner <"$PORT_IN_RESET"
  if [ -n "$owner" ] && [ -d "$NET/$owner" ] && [ -z "$(master_of "$returning")" ]; then
    # A bond accepts only a port that is down.
    ip link set dev "$returning" down
    ip link set dev "$returning" master "$owner" &&
      log warning "network card: put $returning back into $owner; if it carries VLANs, run ifreload -a"
  fi
  ip link set dev "$returning" up || return
  if [ -z "$owner" ] || [ ! -d "$NET/$owner" ] || [ -n "$(master_of "$returning")" ]; then rm -f "$PORT_IN_RESET"; fi
}

# Waits for the port $1 to work again. Returns 1 if it does; otherwise prints the problem and returns 0.
problem_after_reset() {
  deadline=$(($(now) + RESET_PATIENCE))
  while
    bring_port_back >&2 2>/dev/null
    if [ "$(master_of "$1")" != "$master" ]; then
      problem="it is not back in $master"
    elif ! grep -qsx 1 "$NET/$1/carrier"; then
      problem='its link did not come back'
    elif [ "$(peers_through "$1")" != reachable ]; then
      problem='no peer responds through it'
    else
      return 1
    fi
    [ "$(now)" -lt "$deadline" ]
  do sleep 1; done
  echo "$problem"
}

# Prints the physical ports that OFFLOADS_OFF lists by name or by driver.
ports_without_offloads() {
  [ -n "$OFFLOADS_OFF" ] || return 0
  for candidate in $(physical_ports); do
    case " $OFFLOADS_OFF " in *" $candidate "* | *" $(driver_of "$candidate") "*) echo "$candidate" ;; esac
  done
}

# Prints the offloads of the port $1 that are on, or "unknown" if they cannot be read.
offloads_on() {
  features=$(timeout 5 ethtool -k "$1" 2>/dev/null) || { echo unknown; return; }
  printf '%s\n' "$features" | awk '
    BEGIN { short["tcp-segmentation-offload:"] = "tso"; short["generic-segmentation-offload:"] = "gso"; short["generic-receive-offload:"] = "gro" }
    $1 in short && $2 == "on" { printf "%s%s", space, short[$1]; space = " " }'
}

# This runs on every refresh, because a boot or a reload of the driver turns the offloads back on.
turn_offloads_off() {
  for card in $(ports_without_offloads); do
    [ -n "$(offloads_on "$card")" ] || continue
    timeout 10 ethtool -K "$card" tso off gso off gro off >/dev/null 2>&1
    if [ -z "$(offloads_on "$card")" ]; then
      log notice "network card: turned off tso, gso and gro on $card"
    else
      log_once "$card-offloads" "network card: cannot turn off the offloads of $card; is ethtool installed?"
    fi
  done
}

cards_status() {
  for card in $(ports_without_offloads); do
    left=$(offloads_on "$card")
    case $left in
      '') show ok offloads "off on $card" ;;
      unknown) show warning offloads "could not query $card; is ethtool installed?" ;;
      *) show warning offloads "$left still on for $card: run $NAME refresh" ;;
    esac
  done
  [ -z "$OFFLOADS_OFF" ] || [ -n "$(ports_without_offloads)" ] || show off offloads "no port or driver on this node matches $OFFLOADS_OFF"
  [ "$CARD_RESET" != no ] || { show off card-reset 'turned off'; return; }
  watched=$(for card in $(physical_ports); do [ -z "$(peers_through "$card")" ] || echo "$card"; done | paste -s -d ' ')
  if ! systemctl --quiet is-active "$NAME-cards.timer"; then
    show warning card-reset "the systemd timer is not running: run $NAME apply"
  elif ! command -v ping >/dev/null; then
    show warning card-reset 'ping is not installed, so a hang cannot be confirmed'
  elif [ -z "$watched" ]; then
    show warning card-reset 'no card would be reset, because no peer outside this node can confirm a hang; add a switch or another device to the peers (CARD_PEERS)'
  elif [ "$CARD_RESET" = dry-run ]; then
    show off card-reset "dry run: monitoring $watched, logging only"
  else
    show ok card-reset "monitoring $watched; $(read_counter "$STATE/card-resets-restored") restored, $(read_counter "$STATE/card-resets-failed") failed"
  fi
}
