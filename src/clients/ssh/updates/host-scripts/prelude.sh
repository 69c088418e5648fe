# shellcheck shell=sh
# The files of this folder are sent to a host as one script, this one first, followed by a call of one function.
# The functions print their results as lines of `KEY VALUE`.
set -u
umask 022
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

STATE=/var/lib/proxmox-watchdog-updates
RUN=/run/proxmox-watchdog-updates

refuse() {
  printf 'refused %.200s\n' "$1"
  exit 3
}

# Runs a command, and exits with the end of its output if it fails. The output is captured so that a lost SSH
# connection cannot interrupt the command.
must() {
  output=$("$@" 2>&1 9>&-) || refuse "$1 failed: $(printf '%s\n' "$output" | tail -n 2 | tr '\n' ' ')"
}

keyed() { cut -c -500 | awk -v key="$1" 'NF { print key, $0 }'; }
first_line() { head -n 1 "$1" 2>/dev/null; }
has() { command -v "$1" >/dev/null; }

# Makes a retried action wait for the previous attempt, which may still be running after its SSH connection dropped.
take_turn() {
  must mkdir -p "$RUN"
  exec 9>"$RUN/lock"
  flock -w 120 9 || refuse 'an earlier update command is still running'
}

[ "$(id -u)" = 0 ] || refuse 'updates need to log in as root'
