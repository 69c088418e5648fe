# shellcheck shell=sh
# Waits at boot until the guests' storage is ready. It does not trap signals, because that could delay a power-off.

NETWORK_PROBE_SECONDS=5
# pvesm checks all of the node's storages even if only one is requested, and each dead one takes several seconds.
PVESM_SECONDS=30

boot_gate() {
  gate_has_targets || return 0
  # If the unit is started again after boot, the guests are already running and there is no need to wait.
  if systemctl --quiet is-active pve-guests.service; then return 0; fi
  if gate_lacks_curl; then log warning 'boot gate: curl is not installed, so only the ports of URLs are checked'; fi
  started=$(now) attempts=0 waited=0 before='' steady=yes
  store "$RUN/gate" 'waiting 0 0'
  while :; do
    attempts=$((attempts + 1))
    results=$(gate_attempt $((GATE_TIMEOUT - waited)))
    waited=$(($(now) - started))
    log_changes "$before" "$results"
    before=$results
    missing=$(not_ready "$results")
    if [ -n "$missing" ]; then
      steady=no
      if [ "$waited" -ge "$GATE_TIMEOUT" ]; then
        gate_gives_up "$waited" "not ready: $missing"
        return 0
      fi
    elif [ "$steady" = yes ] || [ "$waited" -ge "$GATE_TIMEOUT" ]; then
      break
    else
      # A NAS restarts its services while it boots, so two successful attempts in a row are needed after a failure.
      steady=yes
    fi
    store "$RUN/gate" "waiting $waited $attempts"
    sleep "$GATE_INTERVAL"
  done
  log notice "boot gate: everything is ready after $waited s, starting the guests"
  store "$RUN/gate" "ready $waited $attempts"
  refresh_soon
}

# Logs and records that the gate gave up after $1 seconds for the reason $2.
gate_gives_up() {
  log warning "boot gate: gave up after $1 s, starting the guests anyway; $2"
  store "$RUN/gate" "timed-out $1 ${attempts:-0}"
  refresh_soon
}

gate_has_targets() {
  case $GATE_STORAGES$GATE_URLS$GATE_TRUENAS$GATE_PORTS in *[![:space:]]*) ;; *) return 1 ;; esac
}

gate_lacks_curl() {
  [ -n "$GATE_URLS$GATE_TRUENAS" ] && ! command -v curl >/dev/null
}

# Probes all targets in parallel, with $1 seconds remaining. Prints "yes|no TARGET DETAIL" for each.
gate_attempt() (
  set -f
  {
    for target in $GATE_URLS; do probe_url "$target" & done
    for target in $GATE_TRUENAS; do probe_truenas "$target" & done
    for target in $GATE_PORTS; do probe_port "$target" "$target" & done
    [ -z "$GATE_STORAGES" ] || probe_storages "$1"
    wait
  } | sort -k 2
)

not_ready() {
  printf '%s\n' "$1" | awk '$1 == "no" { printf "%s%s (%s)", comma, $2, substr($0, length($2) + 5); comma = ", " }'
}

log_changes() {
  printf '%s\n' "$2" | grep -vxF -e "$1" | while read -r ready target detail; do
    case $ready:$attempts in
      yes:1) log notice "boot gate: $target reachable ($detail) after 1 attempt" ;;
      yes:*) log notice "boot gate: $target reachable ($detail) after $attempts attempts" ;;
      *) log notice "boot gate: waiting for $target ($detail)" ;;
    esac
  done
}

# Certificates are not verified, because nothing secret is sent, a NAS is usually self-signed, and the clock may not be
# set yet.
http_status() {
  curl -q --silent --insecure --globoff --noproxy '*' --max-time "$NETWORK_PROBE_SECONDS" \
    --output /dev/null --write-out '%{http_code}' --url "$1"
}

# Prints the result line for the target $1, given its HTTP status $2.
print_http_result() {
  case $2 in
    2?? | 401 | 403) printf 'yes %s HTTP %s\n' "$1" "$2" ;;
    000 | '') printf 'no %s no reply\n' "$1" ;;
    *) printf 'no %s HTTP %s\n' "$1" "$2" ;;
  esac
}

probe_url() {
  if gate_lacks_curl; then probe_port "$1" "$(port_of_url "$1")"; else print_http_result "$1" "$(http_status "$1")"; fi
}

# nginx proxies /api to the middleware and returns 502 until that is running, but redirects other paths to /ui/ on its
# own (truenas/middleware 01b6743, nginx.conf.mako). A 404 from a version without the REST API therefore shows that the
# middleware is up, whereas a redirect does not.
probe_truenas() {
  case $1 in
    *://*) base=${1%/} ;;
    [![]*:*:*) base="https://[$1]" ;;
    *) base=https://$1 ;;
  esac
  if gate_lacks_curl; then
    probe_port "$1" "$(port_of_url "$base")"
    return
  fi
  code=$(http_status "$base/api/v2.0/system/info")
  case $code in
    404) printf 'yes %s HTTP 404\n' "$1" ;;
    3??) print_http_result "$1" "$(http_status "$base/api/versions")" ;;
    *) print_http_result "$1" "$code" ;;
  esac
}

port_of_url() {
  authority=${1#*://}
  authority=${authority%%[/?#]*}
  case ${1%%:*}/${authority##*]} in
    *:*) echo "$authority" ;;
    https/*) echo "$authority:443" ;;
    *) echo "$authority:80" ;;
  esac
}

# Probes the target $1 by connecting to $2 (HOST:PORT). This uses bash, which is an essential Debian package, because a
# POSIX shell cannot open connections.
probe_port() {
  host=${2%:*}
  host=${host#[}
  # shellcheck disable=SC2016
  if timeout -k 1 "$NETWORK_PROBE_SECONDS" bash -c ': <>"/dev/tcp/$1/$2"' bash "${host%]}" "${2##*:}" 2>/dev/null; then
    printf 'yes %s port open\n' "$1"
  else
    printf 'no %s no connection\n' "$1"
  fi
}

# pvesm prints the name, the type and the status: active, inactive or disabled (pve-storage 9.1.7, PVE/CLI/pvesm.pm). A
# storage that is restricted to other nodes is shown as disabled and will never become active.
probe_storages() {
  seconds=$(($1 > PVESM_SECONDS ? PVESM_SECONDS : $1 < NETWORK_PROBE_SECONDS ? NETWORK_PROBE_SECONDS : $1))
  # The output goes to a file, because a pvesm that is stuck in the kernel would keep a pipe open.
  table=$RUN/pvesm.$$
  { timeout -k 1 "$seconds" pvesm status >"$table" </dev/null; } 2>/dev/null
  case $? in
    0) unlisted='no such storage' ;;
    124 | 137) unlisted='pvesm is not responding' ;;
    *) unlisted='pvesm failed' ;;
  esac
  for storage in $GATE_STORAGES; do
    case $(awk -v name="$storage" '$1 == name { print $3 }' "$table") in
      active) echo "yes $storage storage active" ;;
      disabled) echo "yes $storage storage not used on this node" ;;
      '') echo "no $storage $unlisted" ;;
      *) echo "no $storage storage inactive" ;;
    esac
  done
  rm -f "$table"
}

gate_status() {
  gate_has_targets || { show off boot-gate 'nothing to wait for'; return; }
  outcome=''
  [ ! -e "$RUN/gate" ] || read -r outcome waited _ <"$RUN/gate"
  if [ "$outcome" = waiting ] && [ "$(systemctl is-active "$NAME-boot-gate.service")" != activating ]; then outcome=stopped; fi
  case $outcome in
    ready) show ok boot-gate "everything was ready after $waited s during this boot" ;;
    waiting) show warning boot-gate "has been waiting for $waited s" ;;
    stopped) show warning boot-gate "was stopped after $waited s during this boot" ;;
    timed-out) show warning boot-gate "gave up after $waited s during this boot" ;;
    *) show ok boot-gate "will wait up to $GATE_TIMEOUT s at the next boot" ;;
  esac
  missing=$(not_ready "$(gate_attempt "$PVESM_SECONDS")")
  [ -z "$missing" ] || show warning boot-gate "not ready now: $missing"
  if gate_lacks_curl; then show warning boot-gate 'only the ports of URLs are checked: run apt install curl'; fi
}
