# shellcheck shell=sh
# Pins the current names of the network cards with systemd.link(5) files. No other configuration has to change.

# These files sort after the 50-*.link files of pve-network-interface-pinning, which should win if that tool is used
# later, and before Debian's 73-* and 99-* files.
PINS=/etc/systemd/network/60-$NAME-

# Prints the name and MAC address of each Ethernet card.
network_cards() {
  for card in /sys/class/net/*; do
    if [ ! -e "$card/device" ] || [ -e "$card/device/physfn" ] || [ -e "$card/wireless" ]; then continue; fi
    # A bond member uses the MAC address of the bond, and ip then shows its own address as permaddr.
    ip link show dev "${card##*/}" | awk -v name="${card##*/}" '$1 == "link/ether" {
      for (i = 1; i < NF; i++) if ($i == "link/ether" || $i == "permaddr") mac = $(i + 1)
      # udev ignores an address that it cannot parse, and the pin would then match every card.
      if (mac ~ /^[0-9a-f:]+$/ && length(mac) == 17) print name, mac
    }'
  done
}

# Prints the reason why the card with the name $1 and the MAC address $2 cannot be pinned, if there is one.
reason_not_to_pin() {
  case $1 in eth[0-9]*) echo 'the kernel may give this name to another card first' && return ;; esac
  if grep -qsx 1 "/sys/class/net/$1/addr_assign_type"; then
    echo 'its MAC address is random'
  elif [ "$(network_cards | grep -c " $2\$")" -gt 1 ]; then
    echo 'another card has the same MAC address'
  elif has_other_link_file "$1"; then
    echo 'another .link file applies to it; set Name= there'
  fi
}

# Only one .link file applies to a card, so ours would either have no effect or override the existing settings.
has_other_link_file() {
  udevadm info --query=property "/sys/class/net/$1" 2>/dev/null |
    grep -E '^ID_NET_LINK_FILE=/(etc|usr/local)/' | grep -qvF -e "$PINS" -e /99-default.link
}

# Succeeds if this package or another .link file pins the card with the name $1 and the MAC address $2.
is_pinned() {
  grep -qsx "PermanentMACAddress=$2" "$PINS$1.link" ||
    grep -lsx "Name=$1" /etc/systemd/network/*.link /usr/local/lib/systemd/network/*.link | grep -qvF "$PINS"
}

pin_names() {
  network_cards | while read -r device mac; do
    if is_pinned "$device" "$mac" || [ -n "$(reason_not_to_pin "$device" "$mac")" ]; then continue; fi
    mkdir -p "${PINS%/*}"
    touch "$STATE/initramfs-stale"
    store "$PINS$device.link" "# Written by $NAME.
[Match]
PermanentMACAddress=$mac
Type=ether

[Link]
Name=$device
AlternativeNamesPolicy=database onboard slot path mac" && log notice "Pinned the name $device to $mac."
  done
  update_initramfs
}

# Removes the pins, except those that prevent a rename. Without such a pin, the node would boot without a network.
unpin_names() {
  for pin in "$PINS"*.link; do
    [ -e "$pin" ] || continue
    device=$(sed -n 's/^Name=//p' "$pin")
    if [ -e "/sys/class/net/$device" ] && ! keeps_name_unpinned "$device"; then
      log warning "Kept $pin: without it $device may get another name at the next boot."
    else
      touch "$STATE/initramfs-stale"
      rm -f "$pin"
    fi
  done
  update_initramfs
}

keeps_name_unpinned() {
  # The name that a different kernel would assign is unknown until that kernel runs.
  case $(next_kernel '') in '' | "$(uname -r)") ;; *) return 1 ;; esac
  names=$(udevadm test-builtin net_id "/sys/class/net/$1" 2>/dev/null)
  case $1 in enx*) policies=MAC ;; *) policies='ONBOARD SLOT PATH' ;; esac
  for policy in $policies; do
    printf '%s\n' "$names" | sed -n "s/^ *ID_NET_NAME_$policy=//p"
  done | head -n 1 | grep -qxF "$1"
}

# Cards get their names in the initramfs, which has a copy of the .link files.
update_initramfs() {
  [ -e "$STATE/initramfs-stale" ] || return 0
  if ! command -v update-initramfs >/dev/null || update-initramfs -u -k all >"$RUN/initramfs.log" 2>&1; then
    rm -f "$STATE/initramfs-stale"
  else
    log warning "update-initramfs -u -k all failed: $(tail -n 1 "$RUN/initramfs.log")"
  fi
}

names_status() {
  [ ! -e "$STATE/initramfs-stale" ] || show warning interface-names "the initramfs is out of date: run $NAME apply"
  [ "$PIN_INTERFACES" = yes ] || { show off interface-names 'turned off'; return; }
  network_cards | while read -r device mac; do
    if is_pinned "$device" "$mac"; then
      show ok interface-names "$device is pinned ($mac)"
    else
      reason=$(reason_not_to_pin "$device" "$mac")
      show warning interface-names "$device is not pinned: ${reason:-run $NAME apply}"
    fi
  done | grep . || show off interface-names 'no network cards to pin'
}
