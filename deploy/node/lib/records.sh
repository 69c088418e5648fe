# shellcheck shell=sh
# What the package writes down: log lines, lines of `status`, and small files of state.

# notice|warning TEXT. The watchdog raises alerts from some of these lines (src/core/cluster/node-reports.ts).
log() {
  case ${IN_UNIT:-no}:$1 in
    yes:warning) printf '<4>%s\n' "$2" ;;
    yes:*) printf '<5>%s\n' "$2" ;;
    *) printf '%s\n' "$2" ;;
  esac
}

# ok|off|warning PART TEXT. `proxmox-watchdog nodes status` reads these.
show() {
  printf '%-8s %-16s %s\n' "$1" "$2" "$3"
}

# Seconds since boot. The wall clock often jumps during a boot.
now() {
  IFS=. read -r uptime _ </proc/uptime
  echo "$uptime"
}

# FILE TEXT. Readers see the old text or the new, never a part.
store() {
  printf '%s\n' "$2" >"$1.new" && mv -f "$1.new" "$1"
}

# The number in a file; 0 if the file is missing, or damaged by a crash.
counted() {
  grep -sxE -m 1 '[1-9][0-9]{0,14}' "$1" || echo 0
}

count() {
  store "$1" "$(($(counted "$1") + 1))"
}

# LOCK COMMAND...
locked() {
  (flock -w 90 8 && shift && "$@") 8>"$RUN/$1.lock"
}

refresh_soon() {
  systemctl --no-block start "$NAME-refresh.service" 2>/dev/null || true
}
