rule_files: [rules.yml]
evaluation_interval: 30s

tests:
  - name: a dead host is reported after 5 minutes, and not before
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_host_up{instance="w:8000",job="proxmox-watchdog",host="pve2",cluster="home"}'
        values: '1 1 0x20 1x10'
      - series: 'proxmox_watchdog_host_up{instance="w:8000",job="proxmox-watchdog",host="pve1",cluster="home"}'
        values: '1x40'
      - series: 'up{instance="w:8000",job="proxmox-watchdog"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 5m30s
        alertname: ProxmoxHostDown
        exp_alerts: []
      - eval_time: 6m
        alertname: ProxmoxHostDown
        exp_alerts:
          - exp_labels: { severity: critical, instance: 'w:8000', job: proxmox-watchdog, host: pve2, cluster: home }
            exp_annotations:
              summary: 'Proxmox host pve2 is unreachable'
              description: >-
                pve2 of cluster home has been failing its probes for 5 minutes. Run `proxmox-watchdog explain pve2` to
                see what the watchdog is doing about it.
              runbook_url: docs/runbook.md#proxmoxhostdown
      - eval_time: 12m
        alertname: ProxmoxHostDown
        exp_alerts: []

  - name: a host that flaps is not reported
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_host_up{host="pve2",cluster="home"}'
        values: '0x8 1 0x8 1 0x8 1'
    alert_rule_test:
      - eval_time: 13m
        alertname: ProxmoxHostDown
        exp_alerts: []

  - name: a host in maintenance is not reported until the maintenance ends
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_host_up{instance="w",host="pve2",cluster="home"}'
        values: '0x60'
      - series: 'proxmox_watchdog_host_hands_off{instance="w",host="pve2",cluster="home"}'
        values: '1x29 0x30'
    alert_rule_test:
      - eval_time: 14m
        alertname: ProxmoxHostDown
        exp_alerts: []
      - eval_time: 21m
        alertname: ProxmoxHostDown
        exp_alerts:
          - exp_labels: { severity: critical, instance: w, host: pve2, cluster: home }
            exp_annotations:
              summary: 'Proxmox host pve2 is unreachable'
              description: >-
                pve2 of cluster home has been failing its probes for 5 minutes. Run `proxmox-watchdog explain pve2` to
                see what the watchdog is doing about it.
              runbook_url: docs/runbook.md#proxmoxhostdown

  - name: a lockout fires immediately, and so does a host that is still down after its last power cycle
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_host_lockout{host="pve3",cluster="home"}'
        values: '0 0 1x10'
      - series: 'proxmox_watchdog_host_lockout{host="pve2",cluster="home"}'
        values: '0x12'
      - series: 'proxmox_watchdog_host_outage_power_cycles{host="pve2",cluster="home"}'
        values: '4 4 5x10'
      - series: 'proxmox_watchdog_host_power_cycle_limit{host="pve2",cluster="home"}'
        values: '5x12'
      - series: 'proxmox_watchdog_host_up{host="pve2",cluster="home"}'
        values: '0x6 1x6'
    alert_rule_test:
      - eval_time: 30s
        alertname: ProxmoxMaxPowerCycles
        exp_alerts: []
      - eval_time: 1m
        alertname: ProxmoxMaxPowerCycles
        exp_alerts:
          - exp_labels: { severity: critical, host: pve3, cluster: home }
            exp_annotations:
              summary: 'Power cycles did not recover pve3, and the watchdog has stopped trying'
              description: >-
                pve3 of cluster home has reached its limit of power cycles. Fix it manually, then run `proxmox-watchdog
                lockout clear pve3`.
              runbook_url: docs/runbook.md#proxmoxmaxpowercycles
          - exp_labels: { severity: critical, host: pve2, cluster: home }
            exp_annotations:
              summary: 'Power cycles did not recover pve2, and the watchdog has stopped trying'
              description: >-
                pve2 of cluster home has reached its limit of power cycles. Fix it manually, then run `proxmox-watchdog
                lockout clear pve2`.
              runbook_url: docs/runbook.md#proxmoxmaxpowercycles
      - eval_time: 5m
        alertname: ProxmoxMaxPowerCycles
        exp_alerts:
          - exp_labels: { severity: critical, host: pve3, cluster: home }
            exp_annotations:
              summary: 'Power cycles did not recover pve3, and the watchdog has stopped trying'
              description: >-
                pve3 of cluster home has reached its limit of power cycles. Fix it manually, then run `proxmox-watchdog
                lockout clear pve3`.
              runbook_url: docs/runbook.md#proxmoxmaxpowercycles

  - name: a watchdog that is not responding is reported after 5 minutes
    interval: 30s
    input_series:
      - series: 'up{instance="w:8000",job="proxmox-watchdog"}'
        values: '1 1 0x20'
    alert_rule_test:
      - eval_time: 5m30s
        alertname: ProxmoxWatchdogDown
        exp_alerts: []
      - eval_time: 6m
        alertname: ProxmoxWatchdogDown
        exp_alerts:
          - exp_labels: { severity: warning, instance: 'w:8000', job: proxmox-watchdog }
            exp_annotations:
              summary: 'The Proxmox watchdog is down'
              description: >-
                Prometheus has had no reply from the watchdog w:8000 for 5 minutes, or has no scrape target for it. The
                hosts may not be monitored.
              runbook_url: docs/runbook.md#proxmoxwatchdogdown

  - name: a watchdog without a scrape target is reported
    interval: 30s
    input_series:
      - series: 'up{instance="other",job="node"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 4m30s
        alertname: ProxmoxWatchdogDown
        exp_alerts: []
      - eval_time: 5m
        alertname: ProxmoxWatchdogDown
        exp_alerts:
          - exp_labels: { severity: warning, job: proxmox-watchdog }
            exp_annotations:
              summary: 'The Proxmox watchdog is down'
              description: >-
                Prometheus has had no reply from the watchdog  for 5 minutes, or has no scrape target for it. The hosts
                may not be monitored.
              runbook_url: docs/runbook.md#proxmoxwatchdogdown

  - name: an outlet fires when it exceeds its own power limit
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_outlet_power_watts{device="strip",outlet="0",label="pve1",host="pve1",cluster="home"}'
        values: '100 100 180x20 100x10'
      - series: 'proxmox_watchdog_outlet_power_limit_watts{device="strip",outlet="0",label="pve1",host="pve1",cluster="home"}'
        values: '150x40'
      - series: 'proxmox_watchdog_outlet_power_watts{device="strip",outlet="4",label="nas"}'
        values: '180x40'
      - series: 'proxmox_watchdog_outlet_power_limit_watts{device="strip",outlet="4",label="nas"}'
        values: '300x40'
      - series: 'proxmox_watchdog_outlet_power_watts{device="strip",outlet="3"}'
        values: '900x40'
    alert_rule_test:
      - eval_time: 5m30s
        alertname: KasaOutletHighPower
        exp_alerts: []
      - eval_time: 6m
        alertname: KasaOutletHighPower
        exp_alerts:
          - exp_labels: { severity: warning, device: strip, outlet: '0', label: pve1, host: pve1, cluster: home }
            exp_annotations:
              summary: 'Outlet strip/0 draws 180 W'
              description: >-
                Outlet strip/0 (pve1) has drawn more than its configured limit for 5 minutes.
              runbook_url: docs/runbook.md#kasaoutlethighpower
      - eval_time: 12m
        alertname: KasaOutletHighPower
        exp_alerts: []

  - name: a failing channel fires after 15 minutes, and dead letters fire immediately
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_channel_up{channel="chat",type="discord"}'
        values: '1 1 0x40 1x10'
      - series: 'proxmox_watchdog_channel_up{channel="phone",type="ntfy"}'
        values: '1x60'
      - series: 'proxmox_watchdog_channel_dead_letters{channel="chat",type="discord"}'
        values: '0 0 2x50'
    alert_rule_test:
      - eval_time: 15m30s
        alertname: WatchdogChannelFailing
        exp_alerts: []
      - eval_time: 16m
        alertname: WatchdogChannelFailing
        exp_alerts:
          - exp_labels: { severity: warning, channel: chat, type: discord }
            exp_annotations:
              summary: 'Alerts cannot be delivered through chat'
              description: >-
                The watchdog's channel chat (discord) has accepted no messages for 15 minutes.
                Its messages are queued, and are sent through the next channel of their receiver if there is one.
              runbook_url: docs/runbook.md#watchdogchannelfailing
      - eval_time: 23m
        alertname: WatchdogChannelFailing
        exp_alerts: []
      - eval_time: 30s
        alertname: WatchdogDeadLetters
        exp_alerts: []
      - eval_time: 1m
        alertname: WatchdogDeadLetters
        exp_alerts:
          - exp_labels: { severity: warning, channel: chat, type: discord }
            exp_annotations:
              summary: '2 alerts were never delivered through chat'
              description: >-
                The channel chat (discord) permanently rejected 2 messages, or did not accept
                them before they expired. `proxmox-watchdog alerts dead` shows them.
              runbook_url: docs/runbook.md#watchdogdeadletters

  - name: a drill that failed is reported, and so is one that did not run
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_drill_success{instance="failed"}'
        values: '1 1 0x30 1x200'
      - series: 'proxmox_watchdog_drill_success{instance="late"}'
        values: '1x230'
      - series: 'proxmox_watchdog_drill_due_timestamp_seconds{instance="late"}'
        values: '600x230'
    alert_rule_test:
      - eval_time: 5m30s
        alertname: WatchdogDrillStale
        exp_alerts: []
      - eval_time: 6m
        alertname: WatchdogDrillStale
        exp_alerts:
          - exp_labels: { severity: warning, instance: failed }
            exp_annotations:
              summary: 'Delivery of the watchdog''s alerts has not been verified'
              description: >-
                The last alert delivery drill on failed failed, or the next one is overdue.
                Real alerts may not be delivered.
              runbook_url: docs/runbook.md#watchdogdrillstale
      - eval_time: 75m
        alertname: WatchdogDrillStale
        exp_alerts: []
      - eval_time: 76m
        alertname: WatchdogDrillStale
        exp_alerts:
          - exp_labels: { severity: warning, instance: late }
            exp_annotations:
              summary: 'Delivery of the watchdog''s alerts has not been verified'
              description: >-
                The last alert delivery drill on late failed, or the next one is overdue.
                Real alerts may not be delivered.
              runbook_url: docs/runbook.md#watchdogdrillstale

  - name: a missing or unhealthy heartbeat fires, but one that has not arrived yet does not
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_heartbeat_in_state{heartbeat="home",state="missing"}'
        values: '0 0 1x5 0x10'
      - series: 'proxmox_watchdog_heartbeat_in_state{heartbeat="attic",state="waiting"}'
        values: '1x20'
      - series: 'proxmox_watchdog_heartbeat_in_state{heartbeat="shed",state="well"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 1m30s
        alertname: WatchdogHeartbeatMissing
        exp_alerts: []
      - eval_time: 2m
        alertname: WatchdogHeartbeatMissing
        exp_alerts:
          - exp_labels: { severity: critical, heartbeat: home, state: missing }
            exp_annotations:
              summary: 'The heartbeat of home is missing'
              description: >-
                home has stopped sending heartbeats, or reports that it is unhealthy.
              runbook_url: docs/runbook.md#watchdogheartbeatmissing
      - eval_time: 5m
        alertname: WatchdogHeartbeatMissing
        exp_alerts: []

  - name: an inbox that is never empty fires, but one that is only busy does not
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_alert_inbox_size{instance="stuck"}'
        values: '0 0 7x40'
      - series: 'proxmox_watchdog_alert_inbox_size{instance="busy"}'
        values: '9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0 9 9 9 0'
    alert_rule_test:
      - eval_time: 10m
        alertname: WatchdogInboxStuck
        exp_alerts: []
      - eval_time: 12m
        alertname: WatchdogInboxStuck
        exp_alerts:
          - exp_labels: { severity: critical, instance: stuck }
            exp_annotations:
              summary: 'The watchdog is receiving alerts but not dispatching them'
              description: >-
                7 or more alerts have waited in the inbox of stuck for 10 minutes. They are on disk
                and will be sent once dispatching resumes.
              runbook_url: docs/runbook.md#watchdoginboxstuck
