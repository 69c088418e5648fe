# Alert rules for UPSes and power failures, based on the watchdog's /metrics. The rules on network_ups_tools_* also work
# with nut_exporter, except UpsAlarm, because nut_exporter does not export that flag.
#
# The watchdog raises the same alerts itself. To avoid duplicates, either list them in `alerts.disable` or omit this
# file.
groups:
  - name: proxmox-power
    rules:
      - alert: UpsOnBattery
        expr: proxmox_watchdog_ups_on_battery == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} is on battery'
          description: >-
            The UPS {{ $labels.ups }} has been on battery for half a minute. The power failure plan is running.
          runbook_url: docs/runbook.md#upsonbattery

      - alert: UpsLowBattery
        expr: proxmox_watchdog_ups_low_battery == 1
        labels:
          severity: critical
        annotations:
          summary: 'The battery of UPS {{ $labels.ups }} is low'
          description: >-
            Everything on the UPS {{ $labels.ups }} is being shut down now, in order.
          runbook_url: docs/runbook.md#upslowbattery

      - alert: UpsNotHeard
        expr: proxmox_watchdog_ups_heard == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} is not responding'
          description: >-
            There has been no data from the UPS {{ $labels.ups }} for a minute. A power failure would not be noticed.
          runbook_url: docs/runbook.md#upsnotheard

      - alert: UpsLoginRefused
        expr: proxmox_watchdog_ups_login_refused == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} would not wait for the hosts to shut down'
          description: >-
            The NUT server for {{ $labels.ups }} rejects the watchdog’s login, so the NUT primary may cut the power while hosts
            are still shutting down.
          runbook_url: docs/runbook.md#upsloginrefused

      - alert: UpsReplaceBattery
        expr: network_ups_tools_ups_status{flag="RB"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} needs a new battery'
          description: >-
            According to its self-test, the battery of the UPS {{ $labels.ups }} is worn. Do not count on its runtime.
          runbook_url: docs/runbook.md#upsreplacebattery

      - alert: UpsOverload
        expr: network_ups_tools_ups_status{flag="OVER"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'UPS {{ $labels.ups }} is overloaded'
          description: >-
            The UPS {{ $labels.ups }} may cut power to all devices at any moment. Move some of the load elsewhere.
          runbook_url: docs/runbook.md#upsoverload

      - alert: UpsBypass
        expr: |
          network_ups_tools_ups_status{flag="BYPASS"} == 1
            unless on (instance, ups) network_ups_tools_ups_status{flag="OB"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} is on bypass and provides no protection'
          description: >-
            The UPS {{ $labels.ups }} is passing mains power straight through, so its hosts would lose power immediately
            in an outage.
          runbook_url: docs/runbook.md#upsbypass

      - alert: UpsOff
        expr: |
          network_ups_tools_ups_status{flag="OFF"} == 1
            unless on (instance, ups) network_ups_tools_ups_status{flag=~"OB|CAL"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} reports that it is off'
          description: >-
            The UPS {{ $labels.ups }} reports that it is not supplying power to its load.
          runbook_url: docs/runbook.md#upsoff

      - alert: UpsAlarm
        expr: network_ups_tools_ups_status{flag="ALARM"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} reports an alarm'
          description: >-
            The UPS {{ $labels.ups }} has raised an alarm. See its ups.alarm variable for details.
          runbook_url: docs/runbook.md#upsalarm

      - alert: UpsTestFailed
        expr: proxmox_watchdog_ups_test_failed == 1
        labels:
          severity: warning
        annotations:
          summary: 'UPS {{ $labels.ups }} did not pass its self-test'
          description: >-
            The last self-test of the UPS {{ $labels.ups }} did not pass. See its ups.test.result variable for details.
          runbook_url: docs/runbook.md#upstestfailed

      - alert: UpsBudgetTooSmall
        expr: |
          proxmox_watchdog_ups_budget_margin_seconds < 0
            unless on (instance, ups) proxmox_watchdog_ups_on_battery == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The battery of UPS {{ $labels.ups }} would not last through a shutdown'
          description: >-
            Shutting down would take longer than the battery runtime of the UPS {{ $labels.ups }}.
          runbook_url: docs/runbook.md#upsbudgettoosmall

      - alert: PowerStageBegun
        expr: proxmox_watchdog_power_failure_stage_begun == 1
        labels:
          severity: critical
        annotations:
          summary: 'Shutdown stage {{ $labels.stage }} of the power failure plan has started'
          description: >-
            Guests and hosts in shutdown stage {{ $labels.stage }} are being shut down because of a power failure.
          runbook_url: docs/runbook.md#powerstagebegun

      - alert: PowerNodeNotOff
        expr: proxmox_watchdog_power_failure_host_step{step="not-off"} == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.host }} did not shut down in time'
          description: >-
            {{ $labels.host }} of {{ $labels.cluster }} was asked to shut down because of a power failure, but is still
            on. It may lose power while running.
          runbook_url: docs/runbook.md#powernodenotoff

      - alert: PowerHostNotBack
        expr: proxmox_watchdog_power_failure_host_not_back == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.host }} has not come back after the power failure'
          description: >-
            All attempts to start {{ $labels.host }} of {{ $labels.cluster }} have failed. Check the machine on site.
          runbook_url: docs/runbook.md#powerhostnotback

      - alert: PowerReturnStuck
        expr: proxmox_watchdog_power_failure_return_stuck == 1
        labels:
          severity: critical
        annotations:
          summary: 'The cluster has not fully recovered after the power failure'
          description: >-
            Mains power is back, but hosts, HA, guests or replication have still not recovered. Run `proxmox-watchdog
            ups status` for details.
          runbook_url: docs/runbook.md#powerreturnstuck

      - alert: PowerPlanImpossible
        expr: proxmox_watchdog_power_plan_obstacles > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The power failure plan cannot be carried out as configured'
          description: >-
            The plan would not work in a power failure. Run `proxmox-watchdog ups plan` to see why.
          runbook_url: docs/runbook.md#powerplanimpossible
