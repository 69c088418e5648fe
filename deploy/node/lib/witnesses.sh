# shellcheck shell=sh
# Records evidence of how a boot ended, using a marker file, pstore and netconsole.

# This file holds the boot ID, and is removed during a clean shutdown.
BOOT_MARKER=$STATE/running
# A separate target avoids changing any netconsole configuration that already exists.
NETCONSOLE=/sys/kernel/config/netconsole/$NAME

note_boot() {
  read -r boot </proc/sys/kernel/random/boot_id
  [ "$WITNESSES" = no ] || set_up_pstore
  if [ -e "$BOOT_MARKER" ] && ! grep -qx "$boot" "$BOOT_MARKER"; then
    count "$STATE/unclean-boots"
    count "$RECENT_CRASHES"
    touch "$RUN/unclean"
    log warning 'the previous boot did not end with a clean shutdown'
    report_pstore
  fi
  store "$BOOT_MARKER" "$boot" && sync "$BOOT_MARKER" "$STATE"
}

note_clean_stop() {
  rm -f "$BOOT_MARKER"
}

pstore_backend() {
  grep -svx -e '(null)' -e '' /sys/module/pstore/parameters/backend
}

set_up_pstore() {
  # ramoops loads only if memory has been reserved for it.
  for module in ramoops efi_pstore; do
    pstore_backend >/dev/null || modprobe -q "$module" 2>/dev/null
  done
  # systemd-pstore moves the records to disk, because the firmware has little space for them.
  timeout 20 systemctl start systemd-pstore.service 2>/dev/null
}

# Copies the panic message to the journal, where `proxmox-watchdog why` finds it. Records that are older than the marker
# belong to earlier boots.
report_pstore() {
  words=$(find /sys/fs/pstore /var/lib/systemd/pstore -type f -name 'dmesg*' -newer "$BOOT_MARKER" -exec cat {} + 2>/dev/null |
    sed -n -E 's/^<[0-7]>(\[[^]]*\])* ?((Kernel panic - not syncing|softdog: Initiating system reboot).*)/\2/p' | head -n 1)
  [ -z "$words" ] || log warning "pstore: $words"
}

wants_netconsole() {
  [ "$WITNESSES" = yes ] && [ -n "$NETCONSOLE_ADDRESS" ]
}

# This runs on every refresh, because the watchdog may have been offline at boot or its MAC address may have changed.
set_up_netconsole() {
  rm -f "$RUN/netconsole-problem" "$RUN/netconsole-bridge"
  wants_netconsole || { remove_netconsole; return 0; }
  problem=$(configure_netconsole) || store "$RUN/netconsole-problem" "$problem"
}

# Succeeds if netconsole on the device $1 would break guests. Since Linux 6.12 (commit 45160cebd6ac), a bridge that
# carries netconsole rejects veth ports, which containers and VM firewalls need.
would_block_guests() {
  case $(uname -r) in [1-5].* | 6.[0-9].* | 6.1[01].*) return 1 ;; esac
  is_on_bridge "/sys/class/net/$1"
}

is_on_bridge() {
  [ ! -d "$1/bridge" ] || return 0
  for lower in "$1"/lower_*; do
    if [ -d "$lower" ] && is_on_bridge "$lower"; then return 0; fi
  done
  return 1
}

# Configures the netconsole target. If that fails, it prints the reason.
configure_netconsole() {
  route=$(ip -o route get "$NETCONSOLE_ADDRESS" 2>/dev/null) || { echo "there is no route to $NETCONSOLE_ADDRESS"; return 1; }
  device=$(word_after dev "$route") source=$(word_after src "$route") hop=$(word_after via "$route")
  [ "$device" != lo ] || { echo "$NETCONSOLE_ADDRESS is this node itself"; return 1; }
  if would_block_guests "$device"; then
    remove_netconsole
    store "$RUN/netconsole-bridge" "$device"
    return 0
  fi
  hop=${hop:-$NETCONSOLE_ADDRESS}
  # A crashing kernel sends no ARP requests, so the next hop is resolved now.
  ping -c 1 -W 2 -I "$device" "$hop" >/dev/null 2>&1
  mac=$(word_after lladdr "$(ip neigh show to "$hop" dev "$device")")
  [ -n "$mac" ] || { echo "$hop does not respond on $device"; return 1; }
  wanted="extended=1 dev_name=$device local_ip=$source remote_ip=$NETCONSOLE_ADDRESS remote_port=$NETCONSOLE_PORT remote_mac=$mac"
  if grep -qsx 1 "$NETCONSOLE/enabled" && grep -qsxF "$wanted" "$RUN/netconsole"; then return 0; fi
  modprobe -q netconsole 2>/dev/null
  [ -d "${NETCONSOLE%/*}" ] || timeout 20 systemctl start sys-kernel-config.mount 2>/dev/null
  remove_netconsole
  mkdir "$NETCONSOLE" 2>/dev/null || { echo 'could not load the netconsole kernel module'; return 1; }
  for setting in $wanted enabled=1; do
    { echo "${setting#*=}" >"$NETCONSOLE/${setting%%=*}"; } 2>/dev/null ||
      { echo "the kernel rejected $setting for $device, see dmesg"; return 1; }
  done
  store "$RUN/netconsole" "$wanted"
  # This line shows the watchdog that netconsole works. It is logged as an error because `quiet` suppresses lower
  # levels.
  echo "<3>$NAME: netconsole is set up" >/dev/kmsg
}

word_after() {
  printf ' %s\n' "$2" | sed -n "s/.* $1 \([^ ]*\).*/\1/p"
}

remove_netconsole() {
  [ ! -d "$NETCONSOLE" ] || rmdir "$NETCONSOLE"
}

witnesses_status() {
  [ "$WITNESSES" = yes ] || { show off witnesses 'turned off'; return; }
  if ! wants_netconsole; then
    show off netconsole 'NETCONSOLE_ADDRESS is not set'
  elif [ -e "$RUN/netconsole-bridge" ]; then
    show off netconsole "not available on $(cat "$RUN/netconsole-bridge"): since Linux 6.12, netconsole prevents guests from joining the bridge"
  elif [ -e "$RUN/netconsole-problem" ]; then
    show warning netconsole "$(cat "$RUN/netconsole-problem")"
  elif grep -qsx 1 "$NETCONSOLE/enabled"; then
    show ok netconsole "sending to $NETCONSOLE_ADDRESS, port $NETCONSOLE_PORT"
  else
    show warning netconsole "not sending: run $NAME refresh"
  fi
  if backend=$(pstore_backend); then
    show ok pstore "stores kernel panics in $backend"
  else
    show off pstore 'not available: it needs UEFI, or memory reserved for ramoops'
  fi
}
