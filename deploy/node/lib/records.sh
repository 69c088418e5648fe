# shellcheck shell=sh
# Helpers that write log lines, `status` output and small state files.

# Logs the text $2 at the level $1 (notice or warning). The watchdog raises alerts from some of these lines
# (src/core/cluster/node-reports.ts).
log() {
  case ${IN_UNIT:-no}:$1 in
    yes:warning) printf '<4>%s\n' "$2" ;;
    yes:*) printf '<5>%s\n' "$2" ;;
    *) printf '%s\n' "$2" ;;
  esac
}

# Logs the warning $2 at most once an hour for the key $1.
log_once() {
  if [ -e "$RUN/logged-$1" ] && [ $(($(now) - $(read_counter "$RUN/logged-$1"))) -lt 3600 ]; then return 0; fi
  store "$RUN/logged-$1" "$(now)"
  log warning "$2"
}

# Prints a status line from the arguments ok|off|warning PART TEXT. `proxmox-watchdog nodes status` parses these lines.
show() {
  printf '%-8s %-16s %s\n' "$1" "$2" "$3"
}

# Prints the seconds since boot. The wall clock is not used because it often jumps during boot.
now() {
  IFS=. read -r uptime _ </proc/uptime
  echo "$uptime"
}

# Atomically replaces the contents of the file $1 with $2.
store() {
  printf '%s\n' "$2" >"$1.new" && mv -f "$1.new" "$1"
}

# Prints the number in a file, or 0 if the file is missing or was corrupted by a crash.
read_counter() {
  grep -sxE -m 1 '[1-9][0-9]{0,14}' "$1" || echo 0
}

count() {
  store "$1" "$(($(read_counter "$1") + 1))"
}

# Runs a command while holding the lock named $1.
locked() {
  (flock -w 90 8 && shift && "$@") 8>"$RUN/$1.lock"
}

refresh_soon() {
  systemctl --no-block start "$NAME-refresh.service" 2>/dev/null || true
}
