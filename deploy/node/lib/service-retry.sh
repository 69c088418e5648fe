# shellcheck shell=sh
# Starts the services that the API depends on. systemd gives up after five quick restarts, so a cause that lasts only
# seconds can leave them failed for good.

# Each service needs those before it.
RETRIED_SERVICES='pve-cluster pvedaemon pveproxy'
SERVICE_RETRY_LIMIT=3

service_property() {
  systemctl show --value -p "$2" "$1.service"
}

# A person's stop also leaves a unit failed if it times out or ends with an error, but systemd then tries no restart.
# NRestarts also counts earlier restarts that worked, so the unit must not have been active since the last one.
systemd_gave_up_on() {
  [ "$(service_property "$1" ActiveState)" = failed ] &&
    [ "$(service_property "$1" UnitFileState)" = enabled ] &&
    [ "$(service_property "$1" Result)" != timeout ] &&
    [ "$(service_property "$1" NRestarts)" -gt 0 ] &&
    [ "$(service_property "$1" ActiveEnterTimestampMonotonic)" -lt \
      "$(service_property "$1" InactiveExitTimestampMonotonic)" ]
}

# dpkg and apt use POSIX locks, which flock cannot test. Unlike lslocks, this touches no file on a hung share.
packages_are_changing() {
  for lock in /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock; do
    inode=$(stat -c %i "$lock" 2>/dev/null) && grep -q "POSIX .*:$inode " /proc/locks && return 0
  done
  return 1
}

# Prints why no service may be started now, or nothing.
service_retry_hold() {
  node=$(uname -n)
  if systemctl is-system-running | grep -qxE 'stopping|maintenance'; then
    echo 'the node is shutting down or in rescue mode'
  elif packages_are_changing; then
    echo 'packages are being installed'
  elif timeout 5 grep -qsE '"mode" *: *"maintenance"' "/etc/pve/nodes/${node%%.*}/lrm_status"; then
    echo 'the node is in maintenance mode'
  elif [ -e /etc/corosync/corosync.conf ] && ! systemctl --quiet is-active corosync.service; then
    # These units want corosync, so systemd could start it with them.
    echo 'corosync is not running'
  fi
}

# Prints the uptime at each attempt of the last 24 hours. They are kept in /run, which works with a full disk too.
recent_service_retries() {
  [ ! -e "$RUN/retries-$1" ] || awk -v since="$(($(now) - 86400))" '$1 > since' "$RUN/retries-$1"
}

# Succeeds if it has started the service $1.
retry_service() {
  attempts=$(recent_service_retries "$1" | wc -l)
  [ "$attempts" -lt "$SERVICE_RETRY_LIMIT" ] || return 1
  if [ "$attempts" -gt 0 ]; then
    if [ "$attempts" = 1 ]; then pause=60; else pause=600; fi
    [ "$(($(now) - $(tail -n 1 "$RUN/retries-$1")))" -ge "$pause" ] || return 1
  fi
  [ -z "$(service_retry_hold)" ] || return 1
  systemd_gave_up_on "$1" || return 1
  if [ "$SERVICE_RETRY" = dry-run ]; then
    [ -e "$RUN/would-retry-$1" ] || log notice "service retry: would start $1, which has failed (dry-run)"
    touch "$RUN/would-retry-$1"
    return 1
  fi
  # systemd refuses a start for up to ten seconds after it has given up, which would waste an attempt.
  [ "$(($(now) - $(service_property "$1" StateChangeTimestampMonotonic) / 1000000))" -gt 10 ] || return 1

  store "$RUN/retries-$1" "$(recent_service_retries "$1"; now)" || return 1
  attempt="attempt $((attempts + 1)) of $SERVICE_RETRY_LIMIT in 24 hours"
  if timeout 120 systemctl --quiet --job-mode=ignore-requirements start "$1.service"; then
    log notice "service retry: started $1, which had failed ($attempt)"
  else
    log warning "service retry: failed to start $1 ($attempt); see journalctl -u $1"
    return 1
  fi
}

retry_services() {
  [ "$SERVICE_RETRY" != no ] || return 0
  for service in $RETRIED_SERVICES; do
    systemctl --quiet is-active "$service.service" || retry_service "$service" || return 0
    rm -f "$RUN/would-retry-$service"
  done
}

services_status() {
  if [ "$SERVICE_RETRY" = no ]; then
    show off service-retry 'failed Proxmox services are not started'
    return
  fi
  for service in $RETRIED_SERVICES; do
    systemctl --quiet is-failed "$service.service" || continue
    hold=$(service_retry_hold)
    attempts="$(recent_service_retries "$service" | wc -l) of $SERVICE_RETRY_LIMIT attempts used"
    show warning service-retry "$service has failed ($attempts${hold:+; $hold}); run: systemctl start $service"
    return
  done
  if [ "$SERVICE_RETRY" = dry-run ]; then
    show ok service-retry 'no service has failed; a failure would only be logged (dry-run)'
  else
    show ok service-retry 'no service has failed'
  fi
}
