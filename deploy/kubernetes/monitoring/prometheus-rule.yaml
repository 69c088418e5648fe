# Generated from deploy/prometheus/rules.yml, deploy/prometheus/rules-proxmox.yml, deploy/prometheus/rules-power.yml by `npm run generate`; do not edit.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: proxmox-watchdog
spec:
  groups:
    - name: proxmox-watchdog
      rules:
        - alert: ProxmoxHostDown
          expr: |
            proxmox_watchdog_host_up == 0
              unless on (instance, host, cluster) proxmox_watchdog_host_hands_off == 1
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: Proxmox host {{ $labels.host }} is unreachable
            description: "{{ $labels.host }} of cluster {{ $labels.cluster }} has been failing its probes for 5 minutes. Run `proxmox-watchdog explain {{ $labels.host }}` to see what the watchdog is doing about it."
            runbook_url: docs/runbook.md#proxmoxhostdown
        - alert: ProxmoxMaxPowerCycles
          expr: |
            proxmox_watchdog_host_lockout == 1
              or (
                proxmox_watchdog_host_outage_power_cycles >= proxmox_watchdog_host_power_cycle_limit
                  and proxmox_watchdog_host_up == 0
              )
          labels:
            severity: critical
          annotations:
            summary: Power cycles did not recover {{ $labels.host }}, and the watchdog has stopped trying
            description: "{{ $labels.host }} of cluster {{ $labels.cluster }} has reached its limit of power cycles. Fix it manually, then run `proxmox-watchdog lockout clear {{ $labels.host }}`."
            runbook_url: docs/runbook.md#proxmoxmaxpowercycles
        - alert: ProxmoxWatchdogDown
          expr: |
            up{job="proxmox-watchdog"} == 0
              or absent(up{job="proxmox-watchdog"}) == 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The Proxmox watchdog is down
            description: Prometheus has had no reply from the watchdog {{ $labels.instance }} for 5 minutes, or has no scrape target for it. The hosts may not be monitored.
            runbook_url: docs/runbook.md#proxmoxwatchdogdown
        - alert: KasaOutletHighPower
          expr: proxmox_watchdog_outlet_power_watts > proxmox_watchdog_outlet_power_limit_watts
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Outlet {{ $labels.device }}/{{ $labels.outlet }} draws {{ $value | printf "%.0f" }} W
            description: Outlet {{ $labels.device }}/{{ $labels.outlet }} ({{ $labels.label }}) has drawn more than its configured limit for 5 minutes.
            runbook_url: docs/runbook.md#kasaoutlethighpower
        - alert: WatchdogChannelFailing
          expr: proxmox_watchdog_channel_up == 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Alerts cannot be delivered by {{ $labels.channel }}
            description: The channel {{ $labels.channel }} ({{ $labels.type }}) of the watchdog has accepted no messages for 15 minutes. Its messages are queued, and are sent through the next channel of their receiver if there is one.
            runbook_url: docs/runbook.md#watchdogchannelfailing
        - alert: WatchdogDeadLetters
          expr: proxmox_watchdog_channel_dead_letters > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} alerts were never delivered by {{ $labels.channel }}"
            description: The channel {{ $labels.channel }} ({{ $labels.type }}) refused {{ $value }} messages permanently, or did not accept them before they expired. `proxmox-watchdog alerts dead` shows them.
            runbook_url: docs/runbook.md#watchdogdeadletters
        - alert: WatchdogDrillStale
          expr: |
            proxmox_watchdog_drill_success == 0
              or (time() - proxmox_watchdog_drill_due_timestamp_seconds) > 3600
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Delivery of the watchdog's alerts has not been verified
            description: The last drill of {{ $labels.instance }} failed, or a drill is overdue. Real alerts may not be delivered.
            runbook_url: docs/runbook.md#watchdogdrillstale
        - alert: WatchdogHeartbeatMissing
          expr: proxmox_watchdog_heartbeat_in_state{state=~"missing|ill"} == 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: The heartbeat of {{ $labels.heartbeat }} is {{ $labels.state }}
            description: "{{ $labels.heartbeat }} has stopped sending heartbeats, or reports that it is unhealthy."
            runbook_url: docs/runbook.md#watchdogheartbeatmissing
        - alert: WatchdogInboxStuck
          expr: min_over_time(proxmox_watchdog_alert_inbox_size[5m]) > 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: The watchdog is receiving alerts but not dispatching them
            description: "{{ $value }} or more alerts have waited in the inbox of {{ $labels.instance }} for 10 minutes. They are on disk and will be sent once dispatching resumes."
            runbook_url: docs/runbook.md#watchdoginboxstuck
    - name: proxmox-cluster
      rules:
        - alert: PveNodeOffline
          expr: |
            proxmox_watchdog_cluster_node_online == 0
              unless on (instance, cluster, node)
                label_replace(proxmox_watchdog_host_hands_off == 1, "node", "$1", "host", "(.*)")
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.node }} is offline in cluster {{ $labels.cluster }}"
            description: According to the quorate nodes, {{ $labels.node }} has been offline for 2 minutes.
            runbook_url: docs/runbook.md#pvenodeoffline
        - alert: PveQuorumLost
          expr: proxmox_watchdog_cluster_quorate == 0
          for: 30s
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.cluster }} has lost quorum"
            description: No reachable node of {{ $labels.cluster }} has quorum. Nothing can be changed or started, and nodes with active HA will reset themselves.
            runbook_url: docs/runbook.md#pvequorumlost
        - alert: PveMarginZero
          expr: |
            proxmox_watchdog_cluster_quorum_margin == 0
              and on (instance, cluster) proxmox_watchdog_cluster_quorate == 1
              and on (instance, cluster) proxmox_watchdog_cluster_votes_expected > 1
              unless on (instance, cluster)
                (proxmox_watchdog_cluster_votes_expected == 2 and proxmox_watchdog_cluster_votes_present == 2)
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The cluster {{ $labels.cluster }} cannot lose another vote
            description: "{{ $labels.cluster }} will lose quorum if it loses one more node. Do not reboot or update any node now."
            runbook_url: docs/runbook.md#pvemarginzero
        - alert: PveQDeviceDown
          expr: proxmox_watchdog_cluster_qdevice_up == 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: The QDevice of {{ $labels.cluster }} is not voting
            description: The QDevice of {{ $labels.cluster }} has been offline for 2 minutes. The cluster can tolerate fewer node failures without it.
            runbook_url: docs/runbook.md#pveqdevicedown
        - alert: PveVotesMissing
          expr: proxmox_watchdog_cluster_votes_present < proxmox_watchdog_cluster_votes_expected
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The cluster {{ $labels.cluster }} is missing votes
            description: Only {{ $value }} of the expected votes of {{ $labels.cluster }} have been present for 15 minutes.
            runbook_url: docs/runbook.md#pvevotesmissing
        - alert: PveViewsDisagree
          expr: proxmox_watchdog_cluster_views_agree == 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: The nodes of {{ $labels.cluster }} disagree about its state
            description: The nodes of {{ $labels.cluster }} disagree about membership or quorum. Run `proxmox-watchdog cluster` to see which nodes disagree.
            runbook_url: docs/runbook.md#pveviewsdisagree
        - alert: PveViewStale
          expr: |
            proxmox_watchdog_cluster_view_age_seconds > 180
              unless on (instance, cluster, node) proxmox_watchdog_cluster_node_online == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.node }} is not reporting its view of the cluster {{ $labels.cluster }}"
            description: The API of {{ $labels.node }} has not reported its view for {{ $value | humanizeDuration }}.
            runbook_url: docs/runbook.md#pveviewstale
        - alert: PveStorageFull
          expr: proxmox_watchdog_cluster_storage_used_ratio > 0.9
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The storage {{ $labels.storage }} of {{ $labels.node }} is nearly full
            description: "{{ $labels.storage }} of {{ $labels.node }} in {{ $labels.cluster }} is {{ $value | humanizePercentage }} full."
            runbook_url: docs/runbook.md#pvestoragefull
        - alert: PveStorageInactive
          expr: proxmox_watchdog_cluster_storage_active == 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: The storage {{ $labels.storage }} of {{ $labels.node }} is not active
            description: "{{ $labels.storage }} has not been active on {{ $labels.node }} of {{ $labels.cluster }} for 5 minutes."
            runbook_url: docs/runbook.md#pvestorageinactive
        - alert: PveBackupFailed
          expr: |
            proxmox_watchdog_cluster_backup_age_seconds > 2 * 86400
              and on (instance, cluster, guest) proxmox_watchdog_cluster_guest_backed_up == 1
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: The last good backup of {{ $labels.guest }} of {{ $labels.cluster }} is old
            description: The last good backup of {{ $labels.guest }} is {{ $value | humanizeDuration }} old.
            runbook_url: docs/runbook.md#pvebackupfailed
        - alert: PveGuestNotBackedUp
          expr: proxmox_watchdog_cluster_guest_backed_up == 0
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.guest }} of {{ $labels.cluster }} is not backed up"
            description: "{{ $labels.guest }} of {{ $labels.cluster }} is not covered by any enabled backup job."
            runbook_url: docs/runbook.md#pveguestnotbackedup
        - alert: PveReplicationFailed
          expr: |
            proxmox_watchdog_cluster_replication_failures > 0
              unless on (instance, cluster, exported_job) proxmox_watchdog_cluster_replication_on_hold == 1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The replication {{ $labels.exported_job }} of {{ $labels.cluster }} is failing
            description: The replication job has failed {{ $value }} times in a row.
            runbook_url: docs/runbook.md#pvereplicationfailed
        - alert: PveReplicationStale
          expr: |
            proxmox_watchdog_cluster_replication_age_seconds > 97200
              unless on (instance, cluster, exported_job) proxmox_watchdog_cluster_replication_on_hold == 1
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The replication {{ $labels.exported_job }} of {{ $labels.cluster }} is overdue
            description: The last good replication is {{ $value | humanizeDuration }} old.
            runbook_url: docs/runbook.md#pvereplicationstale
        - alert: PveHaError
          expr: proxmox_watchdog_cluster_ha_service_state{state="error"} == 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: HA has given up on {{ $labels.service }} of {{ $labels.cluster }}
            description: "{{ $labels.service }} on {{ $labels.node }} is in the error state. HA will not manage it until you clear the error."
            runbook_url: docs/runbook.md#pvehaerror
        - alert: PveHaFence
          expr: proxmox_watchdog_cluster_ha_service_state{state="fence"} == 1
          labels:
            severity: critical
          annotations:
            summary: HA is fencing {{ $labels.node }} of {{ $labels.cluster }}
            description: "{{ $labels.service }} is waiting for {{ $labels.node }} to be fenced."
            runbook_url: docs/runbook.md#pvehafence
        - alert: PveRebootRequired
          expr: node_reboot_required == 1
          for: 1h
          labels:
            severity: info
          annotations:
            summary: "{{ $labels.node }} of {{ $labels.cluster }} needs a reboot for its new kernel"
            description: "{{ $labels.node }} has a newer kernel installed than the one it is running."
            runbook_url: docs/runbook.md#pverebootrequired
        - alert: PveUpdatesPending
          expr: proxmox_watchdog_cluster_updates_pending > 0
          for: 1h
          labels:
            severity: info
          annotations:
            summary: "{{ $labels.node }} of {{ $labels.cluster }} has updates to install"
            description: "{{ $value }} packages of {{ $labels.node }} can be updated."
            runbook_url: docs/runbook.md#pveupdatespending
        - alert: PveTimeSkew
          expr: |
            abs(
              proxmox_watchdog_cluster_time_skew_seconds
                - on (instance, cluster) group_left ()
                  quantile by (instance, cluster) (0.5, proxmox_watchdog_cluster_time_skew_seconds)
            ) > 3
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The clock of {{ $labels.node }} of {{ $labels.cluster }} is out of sync
            description: The clock of {{ $labels.node }} differs from the others by {{ $value | humanizeDuration }}.
            runbook_url: docs/runbook.md#pvetimeskew
        - alert: PveCertificateExpiring
          expr: proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds - time() < 12 * 86400
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: A certificate of {{ $labels.node }} of {{ $labels.cluster }} expires soon
            description: "{{ $labels.file }} of {{ $labels.node }} expires in {{ $value | humanizeDuration }}."
            runbook_url: docs/runbook.md#pvecertificateexpiring
        - alert: PveApiUnreadable
          expr: |
            sum by (job, instance, cluster, endpoint, code) (
              increase(
                proxmox_watchdog_cluster_api_errors_total{
                  section!="agent",
                  code=~"unauthorized|forbidden|tls|fingerprint-mismatch|secret-missing|wrong-cluster|malformed-answer|too-large"
                }[30m]
              )
            ) > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The API of {{ $labels.endpoint }} cannot be read in full
            description: Requests to {{ $labels.endpoint }} of {{ $labels.cluster }} are failing with the error {{ $labels.code }}. Run `proxmox-watchdog proxmox check` to find the cause.
            runbook_url: docs/runbook.md#pveapiunreadable
        - alert: PveGuestNotStarted
          expr: proxmox_watchdog_node_guests_not_started == 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: Guests of {{ $labels.node }} have not started since it booted
            description: Some guests that should start when {{ $labels.node }} boots are not running. Run `proxmox-watchdog guests --down` to list them.
            runbook_url: docs/runbook.md#pveguestnotstarted
        - alert: PveFenceCountdown
          expr: proxmox_watchdog_node_fence_countdown == 1
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.node }} is about to be reset by its watchdog"
            description: According to its journal, {{ $labels.node }} of {{ $labels.cluster }} is about to reset itself, because its HA agent (LRM) has lost its lock or has stopped feeding the watchdog.
            runbook_url: docs/runbook.md#pvefencecountdown
        - alert: PveNodeRebooted
          expr: proxmox_watchdog_node_rebooted_unexpectedly == 1
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.node }} has rebooted unexpectedly"
            description: Run `proxmox-watchdog why {{ $labels.node }}` to look for the cause in the journals.
            runbook_url: docs/runbook.md#pvenoderebooted
    - name: proxmox-guests
      rules:
        - alert: PveGuestDown
          expr: |
            (
              pve_up{id=~"(qemu|lxc)/.+"} == 0
                and on (instance, id) (
                  (pve_onboot_status == 1 unless on (instance, id) pve_ha_state{state!="ignored"} == 1)
                    or on (instance, id) pve_ha_state{state=~"started|request_start|request_start_balance|error"} == 1
                )
            )
              + on (instance, id) group_left (name, node, tags) (
                0 * pve_guest_info{template!="1", tags!~"(.*;)?(no-alert|maintenance)(;.*)?"}
              )
              unless on (instance, id) pve_lock_state{state=~"backup|migrate|clone|create|rollback|snapshot|suspended"} == 1
              unless on (instance, node)
                label_replace(pve_up{id=~"node/.+"} == 0, "node", "$1", "id", "node/(.+)")
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.name }} ({{ $labels.id }}) is down but should be running"
            description: "{{ $labels.name }} on {{ $labels.node }} has been stopped for 5 minutes, but should be running. Tag it no-alert or maintenance to silence this alert."
            runbook_url: docs/runbook.md#pveguestdown
        - alert: PveGuestMaintenanceTagStale
          expr: max by (job, instance, id, name) (pve_guest_info{template!="1", tags=~"(.*;)?maintenance(;.*)?"}) == 1
          for: 1d
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.name }} ({{ $labels.id }}) has been tagged maintenance for a day"
            description: While the tag is set, you will not be alerted if {{ $labels.name }} goes down. Remove the tag when you are done.
            runbook_url: docs/runbook.md#pveguestmaintenancetagstale
        - alert: PveGuestLockStuck
          expr: pve_lock_state{state!="suspended"} == 1
          for: 3h
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.id }} has been locked for three hours"
            description: "{{ $labels.id }} is locked ({{ $labels.state }}). If no task is running on it, the lock was left behind."
            runbook_url: docs/runbook.md#pveguestlockstuck
    - name: proxmox-power
      rules:
        - alert: UpsOnBattery
          expr: proxmox_watchdog_ups_on_battery == 1
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} is on battery
            description: The UPS {{ $labels.ups }} has been on battery for half a minute. The power failure plan is running.
            runbook_url: docs/runbook.md#upsonbattery
        - alert: UpsLowBattery
          expr: proxmox_watchdog_ups_low_battery == 1
          labels:
            severity: critical
          annotations:
            summary: The battery of UPS {{ $labels.ups }} is low
            description: Everything on the UPS {{ $labels.ups }} is being shut down now, in order.
            runbook_url: docs/runbook.md#upslowbattery
        - alert: UpsNotHeard
          expr: proxmox_watchdog_ups_heard == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} is not responding
            description: There has been no data from the UPS {{ $labels.ups }} for a minute. A power failure would not be noticed.
            runbook_url: docs/runbook.md#upsnotheard
        - alert: UpsLoginRefused
          expr: proxmox_watchdog_ups_login_refused == 1
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} would not wait for the hosts to shut down
            description: The upsd of {{ $labels.ups }} rejects the watchdog’s login, so the NUT primary may cut the power while hosts are still shutting down.
            runbook_url: docs/runbook.md#upsloginrefused
        - alert: UpsReplaceBattery
          expr: network_ups_tools_ups_status{flag="RB"} == 1
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} needs a new battery
            description: According to its self-test, the battery of the UPS {{ $labels.ups }} is worn. Do not count on its runtime.
            runbook_url: docs/runbook.md#upsreplacebattery
        - alert: UpsOverload
          expr: network_ups_tools_ups_status{flag="OVER"} == 1
          for: 30s
          labels:
            severity: critical
          annotations:
            summary: UPS {{ $labels.ups }} is overloaded
            description: The UPS {{ $labels.ups }} may cut power to all devices at any moment. Move some of the load elsewhere.
            runbook_url: docs/runbook.md#upsoverload
        - alert: UpsBypass
          expr: |
            network_ups_tools_ups_status{flag="BYPASS"} == 1
              unless on (instance, ups) network_ups_tools_ups_status{flag="OB"} == 1
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} is on bypass and gives no protection
            description: The UPS {{ $labels.ups }} is passing mains power straight through, so its hosts would lose power immediately in an outage.
            runbook_url: docs/runbook.md#upsbypass
        - alert: UpsOff
          expr: |
            network_ups_tools_ups_status{flag="OFF"} == 1
              unless on (instance, ups) network_ups_tools_ups_status{flag=~"OB|CAL"} == 1
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} reports that it is off
            description: The UPS {{ $labels.ups }} reports that it is not supplying power to its load.
            runbook_url: docs/runbook.md#upsoff
        - alert: UpsAlarm
          expr: network_ups_tools_ups_status{flag="ALARM"} == 1
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} reports an alarm
            description: The UPS {{ $labels.ups }} has raised an alarm. See its ups.alarm variable for details.
            runbook_url: docs/runbook.md#upsalarm
        - alert: UpsTestFailed
          expr: proxmox_watchdog_ups_test_failed == 1
          labels:
            severity: warning
          annotations:
            summary: UPS {{ $labels.ups }} did not pass its self-test
            description: The last self-test of the UPS {{ $labels.ups }} did not pass. See its ups.test.result variable for details.
            runbook_url: docs/runbook.md#upstestfailed
        - alert: UpsBudgetTooSmall
          expr: |
            proxmox_watchdog_ups_budget_margin_seconds < 0
              unless on (instance, ups) proxmox_watchdog_ups_on_battery == 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The battery of UPS {{ $labels.ups }} would not last through a shutdown
            description: On the UPS {{ $labels.ups }} the shutdown would take longer than the battery lasts.
            runbook_url: docs/runbook.md#upsbudgettoosmall
        - alert: PowerStageBegun
          expr: proxmox_watchdog_power_failure_stage_begun == 1
          labels:
            severity: critical
          annotations:
            summary: The stage {{ $labels.stage }} of the power failure plan has started
            description: Guests and hosts of the stage {{ $labels.stage }} are being shut down because of a power failure.
            runbook_url: docs/runbook.md#powerstagebegun
        - alert: PowerNodeNotOff
          expr: proxmox_watchdog_power_failure_host_step{step="not-off"} == 1
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.host }} did not shut down in time"
            description: "{{ $labels.host }} of {{ $labels.cluster }} was asked to shut down because of a power failure, but is still on. It may lose power while running."
            runbook_url: docs/runbook.md#powernodenotoff
        - alert: PowerHostNotBack
          expr: proxmox_watchdog_power_failure_host_not_back == 1
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.host }} has not come back after the power failure"
            description: All attempts to start {{ $labels.host }} of {{ $labels.cluster }} have failed. Check the machine on site.
            runbook_url: docs/runbook.md#powerhostnotback
        - alert: PowerReturnStuck
          expr: proxmox_watchdog_power_failure_return_stuck == 1
          labels:
            severity: critical
          annotations:
            summary: The cluster has not fully recovered after the power failure
            description: Mains power is back, but hosts, HA, guests or replication have still not recovered. Run `proxmox-watchdog ups status` for details.
            runbook_url: docs/runbook.md#powerreturnstuck
        - alert: PowerPlanImpossible
          expr: proxmox_watchdog_power_plan_obstacles > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The power failure plan cannot be carried out as configured
            description: The plan would not work in a power failure. Run `proxmox-watchdog ups plan` to see why.
            runbook_url: docs/runbook.md#powerplanimpossible
