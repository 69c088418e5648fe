# shellcheck shell=sh
# These functions run an upgrade in its own systemd unit. It writes its status to $RUN/UNIT, which works on a full disk,
# and leaves a copy in $STATE/UNIT, which survives a reboot.

# Checks whether the upgrade is running without asking systemd, which cannot respond while it is itself being upgraded.
upgrade_runs() {
  pid=$(first_line "$RUN/$1/pid") && grep -qsF "/$1.service" "/proc/$pid/cgroup"
}

packages_busy() {
  for folder in "$RUN"/*/; do
    [ ! -e "$folder/result" ] && upgrade_runs "$(basename "$folder")" && return
  done
  dpkg_locked
}

upgrade_started() { [ -s "$RUN/$1/pid" ] || [ -e "$STATE/$1/started" ]; }

# Starts the unit $1 with the script $2, which calls `upgrade`.
start_upgrade() {
  take_turn
  upgrade_started "$1" && return
  must mkdir -p "$RUN/$1" "$STATE/$1"
  find "$STATE" -mindepth 1 -maxdepth 1 -type d -mtime +180 ! -name "$1" -exec rm -r {} +
  printf %s "$2" >"$RUN/$1/script" || refuse "cannot write to $RUN"
  # KillMode ensures that stopping the unit interrupts neither dpkg nor a daemon that a package has started.
  must systemd-run --unit="$1" --description='Upgrade by proxmox-watchdog' --collect -p User=root \
    -p KillMode=process -p OOMPolicy=continue -p IgnoreSIGPIPE=no -p "StandardOutput=append:$RUN/$1/log" \
    /bin/sh "$RUN/$1/script"
  for _ in $(seq 300); do
    upgrade_started "$1" && return
    sleep 0.1
  done
  refuse "the upgrade did not start, see 'journalctl -u $1'"
}

# Runs the upgrade. $1 is the unit, $2 is `all` or `security`, $3 is `keep` or `replace`, and $4 is the download timeout
# in seconds.
upgrade() {
  unit=$1 deadline=$(($(date +%s) + $4))
  echo $$ >"$RUN/$unit/pid"
  # The shell runs a trap after the current command, so a shutdown waits for dpkg as long as systemd allows.
  trap 'exit 1' TERM
  export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none NEEDRESTART_MODE=l
  case $3 in
    keep) conffiles=--force-confold && export UCF_FORCE_CONFFOLD=1 ;;
    replace) conffiles=--force-confnew && export UCF_FORCE_CONFFNEW=1 ;;
  esac
  if install_packages "$2"; then result='done'; else result=failed; fi
  cp "$RUN/$unit/stage" "$RUN/$unit/log" "$STATE/$unit"
  echo "$result" >"$STATE/$unit/result"
  sync "$STATE/$unit"/* "$STATE/$unit"
  echo "$result" >"$RUN/$unit/result"
}

stage() {
  echo "$1" >"$RUN/$unit/stage"
  echo "--- $1"
}

# shellcheck disable=SC2086
install_packages() {
  stage wait
  touch "$STATE/$unit/started" && sync "$STATE/$unit" "$STATE" || return
  while dpkg_locked; do
    [ "$(date +%s)" -lt "$deadline" ] || { echo 'E: Could not get lock /var/lib/dpkg/lock-frontend'; return 1; }
    sleep 1
  done
  # A failure here is ignored, because the upgrade may still install a version that works.
  stage repair
  dpkg "$conffiles" --configure -a
  stage refresh
  refresh_lists || return
  stage simulate
  simulate "$1" || { simulated; return 1; }
  hazards | grep . && return 1
  stage download
  apt_until_deadline --download-only $request || return
  stage install
  needing_reboot >>"$RUN/reboot-for"
  # apt marks the packages that it is given by name as manually installed.
  automatic=$(apt-mark showauto | grep -xF "$(printf '%s\n' $request)")
  $APT -o "Dpkg::Options::=$conffiles" $request
  code=$?
  [ -z "$automatic" ] || apt-mark auto $automatic
  return "$code"
}

report_upgrade() {
  upgrade_started "$1" || { echo 'upgrade missing'; return; }
  folder=$RUN/$1
  [ -d "$folder" ] || folder=$STATE/$1
  # The order of these checks matters, because the upgrade may finish between them.
  if upgrade_runs "$1"; then state=running; else state=interrupted; fi
  result=$(first_line "$folder/result")
  echo "upgrade ${result:-$state}"
  first_line "$folder/stage" | keyed stage
  [ -f "$folder/log" ] || return 0
  echo "log-file $folder/log"
  sed -n "s/^Configuration file '\([^']*\)'.*/\1/p" "$folder/log" | sort -u | head -n 100 | keyed changed-file
  grep -a '^hazard ' "$folder/log"
  tac "$folder/log" | sed '/^--- [a-z]*$/q' | tac |
    grep -aE '^(E: |dpkg: error|Get:|Unpacking |Setting up |Processing triggers )|No space left' | tail -n 500 | keyed log
}
