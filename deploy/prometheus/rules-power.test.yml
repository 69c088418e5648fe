# promtool test rules deploy/prometheus/rules-power.test.yml
rule_files:
  - rules-power.yml

evaluation_interval: 10s

tests:
  - name: a UPS on battery fires after half a minute, but a short outage does not
    interval: 10s
    input_series:
      - series: 'proxmox_watchdog_ups_on_battery{instance="home",ups="rack"}'
        values: '0x2 1x30 0x10'
      - series: 'proxmox_watchdog_ups_on_battery{instance="home",ups="attic"}'
        values: '0x2 1x1 0x40'
      - series: 'proxmox_watchdog_ups_low_battery{instance="home",ups="rack"}'
        values: '0x20 1x10 0x10'
    alert_rule_test:
      - eval_time: 50s
        alertname: UpsOnBattery
        exp_alerts: []
      - eval_time: 70s
        alertname: UpsOnBattery
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack }
            exp_annotations:
              summary: 'UPS rack is on battery'
              description: >-
                The UPS rack has been on battery for half a minute. The power failure plan is running.
              runbook_url: docs/runbook.md#upsonbattery
      - eval_time: 7m
        alertname: UpsOnBattery
        exp_alerts: []
      - eval_time: 3m
        alertname: UpsLowBattery
        exp_alerts: []
      - eval_time: 4m
        alertname: UpsLowBattery
        exp_alerts:
          - exp_labels: { severity: critical, instance: home, ups: rack }
            exp_annotations:
              summary: 'The battery of UPS rack is low'
              description: >-
                Everything on the UPS rack is being shut down now, in order.
              runbook_url: docs/runbook.md#upslowbattery

  - name: a UPS that is not responding or rejects the login fires after a minute
    interval: 10s
    input_series:
      - series: 'proxmox_watchdog_ups_heard{instance="home",ups="rack"}'
        values: '1x2 0x30'
      - series: 'proxmox_watchdog_ups_heard{instance="home",ups="attic"}'
        values: '1x2 0x3 1x30'
      - series: 'proxmox_watchdog_ups_login_refused{instance="home",ups="rack"}'
        values: '0x2 1x30'
    alert_rule_test:
      - eval_time: 80s
        alertname: UpsNotHeard
        exp_alerts: []
      - eval_time: 2m
        alertname: UpsNotHeard
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack }
            exp_annotations:
              summary: 'UPS rack is not responding'
              description: >-
                There has been no data from the UPS rack for a minute. A power failure would not be noticed.
              runbook_url: docs/runbook.md#upsnotheard
      - eval_time: 80s
        alertname: UpsLoginRefused
        exp_alerts: []
      - eval_time: 2m
        alertname: UpsLoginRefused
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack }
            exp_annotations:
              summary: 'UPS rack would not wait for the hosts to shut down'
              description: >-
                The NUT server for rack rejects the watchdog’s login, so the NUT primary may cut the power while hosts are
                still shutting down.
              runbook_url: docs/runbook.md#upsloginrefused

  - name: a worn battery and an overload each fire their alert
    interval: 10s
    input_series:
      - series: 'network_ups_tools_ups_status{instance="home",ups="rack",flag="RB"}'
        values: '1x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="rack",flag="OVER"}'
        values: '1x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="attic",flag="OVER"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 50s
        alertname: UpsReplaceBattery
        exp_alerts: []
      - eval_time: 70s
        alertname: UpsReplaceBattery
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack, flag: RB }
            exp_annotations:
              summary: 'UPS rack needs a new battery'
              description: >-
                According to its self-test, the battery of the UPS rack is worn. Do not count on its runtime.
              runbook_url: docs/runbook.md#upsreplacebattery
      - eval_time: 20s
        alertname: UpsOverload
        exp_alerts: []
      - eval_time: 40s
        alertname: UpsOverload
        exp_alerts:
          - exp_labels: { severity: critical, instance: home, ups: rack, flag: OVER }
            exp_annotations:
              summary: 'UPS rack is overloaded'
              description: >-
                The UPS rack may cut power to all devices at any moment. Move some of the load elsewhere.
              runbook_url: docs/runbook.md#upsoverload

  - name: bypass, off, an alarm and a failed self-test fire, except that bypass and off do not fire on battery
    interval: 10s
    input_series:
      - series: 'network_ups_tools_ups_status{instance="home",ups="rack",flag="BYPASS"}'
        values: '1x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="rack",flag="OFF"}'
        values: '1x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="rack",flag="OB"}'
        values: '0x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="rack",flag="ALARM"}'
        values: '1x40'
      - series: 'network_ups_tools_ups_status{instance="home",ups="attic",flag="BYPASS"}'
        values: '1x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="attic",flag="OFF"}'
        values: '1x30'
      - series: 'network_ups_tools_ups_status{instance="home",ups="attic",flag="OB"}'
        values: '1x30'
      - series: 'proxmox_watchdog_ups_test_failed{instance="home",ups="rack"}'
        values: '0x3 1x30'
      - series: 'proxmox_watchdog_ups_test_failed{instance="home",ups="attic"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 20s
        alertname: UpsBypass
        exp_alerts: []
      - eval_time: 40s
        alertname: UpsBypass
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack, flag: BYPASS }
            exp_annotations:
              summary: 'UPS rack is on bypass and provides no protection'
              description: >-
                The UPS rack is passing mains power straight through, so its hosts would lose power immediately in an outage.
              runbook_url: docs/runbook.md#upsbypass
      - eval_time: 40s
        alertname: UpsOff
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack, flag: OFF }
            exp_annotations:
              summary: 'UPS rack reports that it is off'
              description: >-
                The UPS rack reports that it is not supplying power to its load.
              runbook_url: docs/runbook.md#upsoff
      - eval_time: 4m50s
        alertname: UpsAlarm
        exp_alerts: []
      - eval_time: 5m10s
        alertname: UpsAlarm
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack, flag: ALARM }
            exp_annotations:
              summary: 'UPS rack reports an alarm'
              description: >-
                The UPS rack has raised an alarm. See its ups.alarm variable for details.
              runbook_url: docs/runbook.md#upsalarm
      - eval_time: 30s
        alertname: UpsTestFailed
        exp_alerts: []
      - eval_time: 50s
        alertname: UpsTestFailed
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack }
            exp_annotations:
              summary: 'UPS rack did not pass its self-test'
              description: >-
                The last self-test of the UPS rack did not pass. See its ups.test.result variable for details.
              runbook_url: docs/runbook.md#upstestfailed

  - name: a battery that is too small fires only while the UPS is on mains
    interval: 10s
    input_series:
      - series: 'proxmox_watchdog_ups_budget_margin_seconds{instance="home",ups="rack"}'
        values: '-30x60'
      - series: 'proxmox_watchdog_ups_on_battery{instance="home",ups="rack"}'
        values: '0x40 1x20'
      - series: 'proxmox_watchdog_ups_budget_margin_seconds{instance="home",ups="attic"}'
        values: '30x60'
      - series: 'proxmox_watchdog_power_plan_obstacles{instance="home"}'
        values: '0x10 2x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: UpsBudgetTooSmall
        exp_alerts: []
      - eval_time: 6m
        alertname: UpsBudgetTooSmall
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, ups: rack }
            exp_annotations:
              summary: 'The battery of UPS rack would not last through a shutdown'
              description: >-
                Shutting down would take longer than the battery runtime of the UPS rack.
              runbook_url: docs/runbook.md#upsbudgettoosmall
      - eval_time: 8m
        alertname: UpsBudgetTooSmall
        exp_alerts: []
      - eval_time: 5m
        alertname: PowerPlanImpossible
        exp_alerts: []
      - eval_time: 8m
        alertname: PowerPlanImpossible
        exp_alerts:
          - exp_labels: { severity: warning, instance: home }
            exp_annotations:
              summary: 'The power failure plan cannot be carried out as configured'
              description: >-
                The plan would not work in a power failure. Run `proxmox-watchdog ups plan` to see why.
              runbook_url: docs/runbook.md#powerplanimpossible

  - name: alerts about the power failure plan fire immediately and then resolve
    interval: 10s
    input_series:
      - series: 'proxmox_watchdog_power_failure_stage_begun{instance="home",stage="secondaries"}'
        values: '0x5 1x20 0x10'
      - series: 'proxmox_watchdog_power_failure_stage_begun{instance="home",stage="last"}'
        values: '0x40'
      - series: 'proxmox_watchdog_power_failure_host_step{instance="home",host="pve2",cluster="lab",step="not-off"}'
        values: '0x10 1x10 0x20'
      - series: 'proxmox_watchdog_power_failure_host_step{instance="home",host="pve2",cluster="lab",step="off"}'
        values: '0x20 1x20'
      - series: 'proxmox_watchdog_power_failure_host_not_back{instance="home",host="pve3",cluster="lab"}'
        values: '0x30 1x10'
      - series: 'proxmox_watchdog_power_failure_return_stuck{instance="home"}'
        values: '0x30 1x10'
    alert_rule_test:
      - eval_time: 5m
        alertname: PowerReturnStuck
        exp_alerts: []
      - eval_time: 320s
        alertname: PowerReturnStuck
        exp_alerts:
          - exp_labels: { severity: critical, instance: home }
            exp_annotations:
              summary: 'The cluster has not fully recovered after the power failure'
              description: >-
                Mains power is back, but hosts, HA, guests or replication have still not recovered. Run
                `proxmox-watchdog ups status` for details.
              runbook_url: docs/runbook.md#powerreturnstuck
      - eval_time: 50s
        alertname: PowerStageBegun
        exp_alerts: []
      - eval_time: 60s
        alertname: PowerStageBegun
        exp_alerts:
          - exp_labels: { severity: critical, instance: home, stage: secondaries }
            exp_annotations:
              summary: 'Shutdown stage secondaries of the power failure plan has started'
              description: >-
                Guests and hosts in shutdown stage secondaries are being shut down because of a power failure.
              runbook_url: docs/runbook.md#powerstagebegun
      - eval_time: 6m
        alertname: PowerStageBegun
        exp_alerts: []
      - eval_time: 110s
        alertname: PowerNodeNotOff
        exp_alerts:
          - exp_labels: { severity: critical, instance: home, host: pve2, cluster: lab, step: not-off }
            exp_annotations:
              summary: 'pve2 did not shut down in time'
              description: >-
                pve2 of lab was asked to shut down because of a power failure, but is still on. It may lose power while
                running.
              runbook_url: docs/runbook.md#powernodenotoff
      - eval_time: 4m
        alertname: PowerNodeNotOff
        exp_alerts: []
      - eval_time: 5m
        alertname: PowerHostNotBack
        exp_alerts: []
      - eval_time: 320s
        alertname: PowerHostNotBack
        exp_alerts:
          - exp_labels: { severity: critical, instance: home, host: pve3, cluster: lab }
            exp_annotations:
              summary: 'pve3 has not come back after the power failure'
              description: >-
                All attempts to start pve3 of lab have failed. Check the machine on site.
              runbook_url: docs/runbook.md#powerhostnotback
