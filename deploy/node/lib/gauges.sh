# shellcheck shell=sh
# Writes the metrics file for node_exporter's textfile collector.

PREFIX=proxmox_watchdog_node

write_gauges() {
  count_guest_resets
  grep -qsxF "$TEXTFILE_DIRECTORY" "$STATE/textfile-directory" || remove_gauges
  [ -d "$TEXTFILE_DIRECTORY" ] || return 0
  store "$STATE/textfile-directory" "$TEXTFILE_DIRECTORY"
  store "$TEXTFILE_DIRECTORY/$NAME.prom" "$(reboot_gauges; own_gauges)"
}

remove_gauges() {
  [ -e "$STATE/textfile-directory" ] || return 0
  rm -f "$(cat "$STATE/textfile-directory")/$NAME.prom" "$STATE/textfile-directory"
}

# Prints each reason for a reboot: kernel, flag-file or needrestart. Proxmox's kernels do not create the flag file.
reboot_reasons() {
  next=$(next_kernel '')
  [ -z "$next" ] || [ "$next" = "$(uname -r)" ] || echo kernel
  [ ! -e /run/reboot-required ] || echo flag-file
  # needrestart ignores kernel pins, so its result is used only if it expects the kernel that would actually boot.
  timeout -k 1 30 needrestart -b -k </dev/null 2>/dev/null | awk -v next_kernel="$next" '
    $1 == "NEEDRESTART-KEXP:" { expected = $2 }
    $1 == "NEEDRESTART-KSTA:" { pending = $2 >= 2 }
    END { if (pending && (next_kernel == "" || next_kernel == expected)) print "needrestart" }'
}

# Prints 1 if the command succeeds, else 0.
as_boolean() {
  if "$@"; then echo 1; else echo 0; fi
}

# Prints the header of a metric, and its value if there is one. The arguments are NAME TYPE HELP [VALUE].
metric() {
  printf '# HELP %s %s\n# TYPE %s %s\n' "${PREFIX}_$1" "$3" "${PREFIX}_$1" "$2"
  [ $# -lt 4 ] || echo "${PREFIX}_$1 $4"
}

reboot_gauges() {
  reasons=$(reboot_reasons)
  # Debian's apt collector also writes this metric, based only on the flag file. node_exporter drops a series that
  # duplicates the labels of another or has a different help text.
  other=$(grep -ls --exclude="$NAME.prom" '^node_reboot_required' "$TEXTFILE_DIRECTORY"/*.prom | head -n 1)
  if [ -n "$other" ]; then
    grep -E '^# (HELP|TYPE) node_reboot_required ' "$other"
    labels="{source=\"$NAME\"}"
  else
    echo '# HELP node_reboot_required Whether the node needs a reboot.'
    echo '# TYPE node_reboot_required gauge'
    labels=''
  fi
  echo "node_reboot_required$labels $(as_boolean test -n "$reasons")"
  metric reboot_reason gauge 'Whether the node needs a reboot for this reason.'
  for reason in kernel flag-file needrestart; do
    echo "${PREFIX}_reboot_reason{reason=\"$reason\"} $(echo "$reasons" | grep -cx "$reason")"
  done
}

own_gauges() {
  if [ -e "$RUN/gate" ]; then
    read -r outcome waited attempts <"$RUN/gate"
    metric boot_gate_timed_out gauge 'Whether the boot gate gave up during this boot.' "$(as_boolean test "$outcome" = timed-out)"
    metric boot_gate_wait_seconds gauge 'How long the boot gate waited during this boot.' "$waited"
    metric boot_gate_attempts gauge 'Number of attempts that the boot gate made during this boot.' "$attempts"
  fi
  metric network_rescues_total counter 'Network rescues, by result.'
  for result in restored failed; do
    echo "${PREFIX}_network_rescues_total{result=\"$result\"} $(read_counter "$STATE/rescues-$result")"
  done
  metric hung_cards_total counter 'Resets of hung network cards, by result.'
  for result in restored failed; do
    echo "${PREFIX}_hung_cards_total{result=\"$result\"} $(read_counter "$STATE/card-resets-$result")"
  done
  guest_counter guest_watchdog_expiries_total 3 'Number of times a VM watchdog expired, regardless of its action.'
  guest_counter guest_watchdog_resets_total 4 'Number of times a VM was reset by its watchdog.'
  metric unclean_boots_total counter 'Boots that followed an unclean shutdown.' "$(read_counter "$STATE/unclean-boots")"
  metric boot_unclean gauge 'Whether this boot followed an unclean shutdown.' "$(as_boolean test -e "$RUN/unclean")"
  metric refresh_timestamp_seconds gauge 'When this file was written.' "$(date +%s)"
}

# Prints a counter for each VM from one column of the counts file. The arguments are NAME COLUMN HELP.
guest_counter() {
  metric "$1" counter "$3"
  awk -v name="${PREFIX}_$1" -v column="$2" '$1 == "vm" { printf "%s{vmid=\"%d\"} %d\n", name, $2, $column }' "$GUEST_COUNTS" | sort
}

gauges_status() {
  if [ ! -d "$TEXTFILE_DIRECTORY" ]; then
    show off gauges "$TEXTFILE_DIRECTORY does not exist; is node_exporter installed?"
  elif [ -n "$(find "$TEXTFILE_DIRECTORY/$NAME.prom" -mmin -15 2>/dev/null)" ]; then
    show ok gauges "in $TEXTFILE_DIRECTORY"
  else
    show warning gauges "not written in the last 15 minutes: run $NAME refresh"
  fi
  reasons=$(reboot_reasons | paste -s -d ' ')
  show ok boots "$(read_counter "$STATE/unclean-boots") unclean${reasons:+; a reboot is required ($reasons)}"
}
