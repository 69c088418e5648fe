# Alert rules for Prometheus. The scrape job must be called proxmox-watchdog:
#
#   scrape_configs:
#     - job_name: proxmox-watchdog
#       static_configs:
#         - targets: ['127.0.0.1:8000']
#
# The project's tests run `promtool check rules` and `promtool test rules rules.test.yml`. The paths in `runbook_url`
# are relative to the repository, so prefix them with the URL of your copy.
groups:
  - name: proxmox-watchdog
    rules:
      - alert: ProxmoxHostDown
        # This does not fire for a host that is in maintenance or was turned off on request.
        expr: |
          proxmox_watchdog_host_up == 0
            unless on (instance, host, cluster) proxmox_watchdog_host_hands_off == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Proxmox host {{ $labels.host }} is unreachable'
          description: >-
            {{ $labels.host }} of cluster {{ $labels.cluster }} has been failing its probes for 5 minutes. Run
            `proxmox-watchdog explain {{ $labels.host }}` to see what the watchdog is doing about it.
          runbook_url: docs/runbook.md#proxmoxhostdown

      - alert: ProxmoxMaxPowerCycles
        # This also fires if the last allowed power cycle has finished and the host is still down.
        expr: |
          proxmox_watchdog_host_lockout == 1
            or (
              proxmox_watchdog_host_outage_power_cycles >= proxmox_watchdog_host_power_cycle_limit
                and proxmox_watchdog_host_up == 0
            )
        labels:
          severity: critical
        annotations:
          summary: 'Power cycles did not recover {{ $labels.host }}, and the watchdog has stopped trying'
          description: >-
            {{ $labels.host }} of cluster {{ $labels.cluster }} has reached its limit of power cycles. Fix it manually,
            then run `proxmox-watchdog lockout clear {{ $labels.host }}`.
          runbook_url: docs/runbook.md#proxmoxmaxpowercycles

      - alert: ProxmoxWatchdogDown
        expr: |
          up{job="proxmox-watchdog"} == 0
            or absent(up{job="proxmox-watchdog"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The Proxmox watchdog is down'
          description: >-
            Prometheus has had no reply from the watchdog {{ $labels.instance }} for 5 minutes, or has no scrape target
            for it. The hosts may not be monitored.
          runbook_url: docs/runbook.md#proxmoxwatchdogdown

      - alert: KasaOutletHighPower
        # Each outlet has its own limit, which is 150 W by default.
        expr: proxmox_watchdog_outlet_power_watts > proxmox_watchdog_outlet_power_limit_watts
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Outlet {{ $labels.device }}/{{ $labels.outlet }} draws {{ $value | printf "%.0f" }} W'
          description: >-
            Outlet {{ $labels.device }}/{{ $labels.outlet }} ({{ $labels.label }}) has drawn more than its configured
            limit for 5 minutes.
          runbook_url: docs/runbook.md#kasaoutlethighpower

      - alert: WatchdogChannelFailing
        expr: proxmox_watchdog_channel_up == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'Alerts cannot be delivered through {{ $labels.channel }}'
          description: >-
            The watchdog's channel {{ $labels.channel }} ({{ $labels.type }}) has accepted no messages for 15 minutes.
            Its messages are queued, and are sent through the next channel of their receiver if there is one.
          runbook_url: docs/runbook.md#watchdogchannelfailing

      - alert: WatchdogDeadLetters
        expr: proxmox_watchdog_channel_dead_letters > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} alerts were never delivered through {{ $labels.channel }}'
          description: >-
            The channel {{ $labels.channel }} ({{ $labels.type }}) permanently rejected {{ $value }} messages, or did not
            accept them before they expired. `proxmox-watchdog alerts dead` shows them.
          runbook_url: docs/runbook.md#watchdogdeadletters

      - alert: WatchdogDrillStale
        # The last drill failed, or one has been due for an hour and did not run.
        expr: |
          proxmox_watchdog_drill_success == 0
            or (time() - proxmox_watchdog_drill_due_timestamp_seconds) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Delivery of the watchdog''s alerts has not been verified'
          description: >-
            The last alert delivery drill on {{ $labels.instance }} failed, or the next one is overdue.
            Real alerts may not be delivered.
          runbook_url: docs/runbook.md#watchdogdrillstale

      - alert: WatchdogHeartbeatMissing
        expr: proxmox_watchdog_heartbeat_in_state{state=~"missing|ill"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The heartbeat of {{ $labels.heartbeat }} is {{ $labels.state }}'
          description: >-
            {{ $labels.heartbeat }} has stopped sending heartbeats, or reports that it is unhealthy.
          runbook_url: docs/runbook.md#watchdogheartbeatmissing

      - alert: WatchdogInboxStuck
        # The inbox is often non-empty under load, but it should be empty at least once in ten minutes.
        expr: min_over_time(proxmox_watchdog_alert_inbox_size[5m]) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'The watchdog is receiving alerts but not dispatching them'
          description: >-
            {{ $value }} or more alerts have waited in the inbox of {{ $labels.instance }} for 10 minutes. They are on disk
            and will be sent once dispatching resumes.
          runbook_url: docs/runbook.md#watchdoginboxstuck
