rule_files: [rules-proxmox.yml]
evaluation_interval: 30s

tests:
  - name: an offline node fires after two minutes, unless it is in maintenance
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_cluster_node_online{instance="w",cluster="home",node="pve1"}'
        values: '1x20'
      - series: 'proxmox_watchdog_cluster_node_online{instance="w",cluster="home",node="pve2"}'
        values: '1 1 0x18'
      - series: 'proxmox_watchdog_cluster_node_online{instance="w",cluster="home",node="pve3"}'
        values: '0x20'
      - series: 'proxmox_watchdog_host_hands_off{instance="w",cluster="home",host="pve3"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 2m30s
        alertname: PveNodeOffline
        exp_alerts: []
      - eval_time: 3m
        alertname: PveNodeOffline
        exp_alerts:
          - exp_labels: { severity: critical, instance: w, cluster: home, node: pve2 }
            exp_annotations:
              summary: 'pve2 is offline in cluster home'
              description: 'According to the quorate nodes, pve2 has been offline for 2 minutes.'
              runbook_url: docs/runbook.md#pvenodeoffline

  - name: a loss of quorum fires, unless it is brief
    interval: 15s
    input_series:
      - series: 'proxmox_watchdog_cluster_quorate{cluster="home"}'
        values: '1 0 1 1 0x10'
    alert_rule_test:
      - eval_time: 15s
        alertname: PveQuorumLost
        exp_alerts: []
      - eval_time: 90s
        alertname: PveQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, cluster: home }
            exp_annotations:
              summary: 'home has lost quorum'
              description: >-
                No reachable node of home has quorum. Nothing can be changed or started, and nodes with active HA will
                reset themselves.
              runbook_url: docs/runbook.md#pvequorumlost

  - name: a zero margin, a lost QDevice and missing votes each fire their own alert
    interval: 1m
    input_series:
      - series: 'proxmox_watchdog_cluster_quorate{cluster="home"}'
        values: '1x20'
      - series: 'proxmox_watchdog_cluster_quorum_margin{cluster="home"}'
        values: '0x20'
      - series: 'proxmox_watchdog_cluster_votes_present{cluster="home"}'
        values: '2x20'
      - series: 'proxmox_watchdog_cluster_votes_expected{cluster="home"}'
        values: '3x20'
      - series: 'proxmox_watchdog_cluster_qdevice_up{cluster="home"}'
        values: '0x20'
      - series: 'proxmox_watchdog_cluster_quorate{cluster="alone"}'
        values: '1x20'
      - series: 'proxmox_watchdog_cluster_quorum_margin{cluster="alone"}'
        values: '0x20'
      - series: 'proxmox_watchdog_cluster_votes_expected{cluster="alone"}'
        values: '1x20'
      - series: 'proxmox_watchdog_cluster_quorate{cluster="pair"}'
        values: '1x20'
      - series: 'proxmox_watchdog_cluster_quorum_margin{cluster="pair"}'
        values: '0x20'
      - series: 'proxmox_watchdog_cluster_votes_present{cluster="pair"}'
        values: '2x20'
      - series: 'proxmox_watchdog_cluster_votes_expected{cluster="pair"}'
        values: '2x20'
    alert_rule_test:
      - eval_time: 4m
        alertname: PveMarginZero
        exp_alerts: []
      - eval_time: 5m
        alertname: PveMarginZero
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home }
            exp_annotations:
              summary: 'The cluster home cannot lose another vote'
              description: >-
                home will lose quorum if it loses one more node. Do not reboot or update any node now.
              runbook_url: docs/runbook.md#pvemarginzero
      - eval_time: 2m
        alertname: PveQDeviceDown
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home }
            exp_annotations:
              summary: 'The QDevice of home is not voting'
              description: >-
                The QDevice of home has been offline for 2 minutes. The cluster can tolerate fewer node failures without it.
              runbook_url: docs/runbook.md#pveqdevicedown
      - eval_time: 14m
        alertname: PveVotesMissing
        exp_alerts: []
      - eval_time: 15m
        alertname: PveVotesMissing
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home }
            exp_annotations:
              summary: 'The cluster home is missing votes'
              description: 'Only 2 of the expected votes of home have been present for 15 minutes.'
              runbook_url: docs/runbook.md#pvevotesmissing

  - name: conflicting views fire, and so does a stale view unless its node is offline
    interval: 1m
    input_series:
      - series: 'proxmox_watchdog_cluster_views_agree{cluster="home"}'
        values: '0x10'
      - series: 'proxmox_watchdog_cluster_view_age_seconds{instance="w",cluster="home",node="pve1"}'
        values: '10x10'
      - series: 'proxmox_watchdog_cluster_view_age_seconds{instance="w",cluster="home",node="pve2"}'
        values: '10+60x10'
      - series: 'proxmox_watchdog_cluster_view_age_seconds{instance="w",cluster="home",node="pve3"}'
        values: '900x10'
      - series: 'proxmox_watchdog_cluster_node_online{instance="w",cluster="home",node="pve3"}'
        values: '0x10'
    alert_rule_test:
      - eval_time: 2m
        alertname: PveViewsDisagree
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home }
            exp_annotations:
              summary: 'The nodes of home disagree about its state'
              description: >-
                The nodes of home disagree about membership or quorum. Run `proxmox-watchdog cluster` to see which nodes
                disagree.
              runbook_url: docs/runbook.md#pveviewsdisagree
      - eval_time: 3m
        alertname: PveViewStale
        exp_alerts: []
      - eval_time: 5m
        alertname: PveViewStale
        exp_alerts:
          - exp_labels: { severity: warning, instance: w, cluster: home, node: pve2 }
            exp_annotations:
              summary: 'pve2 is not reporting its view of the cluster home'
              description: 'The API of pve2 has not reported its view for 5m 10s.'
              runbook_url: docs/runbook.md#pveviewstale

  - name: full storage and inactive storage each fire their alert
    interval: 1m
    input_series:
      - series: 'proxmox_watchdog_cluster_storage_used_ratio{cluster="home",node="pve1",storage="local"}'
        values: '0.91x20'
      - series: 'proxmox_watchdog_cluster_storage_used_ratio{cluster="home",node="pve2",storage="local"}'
        values: '0.9x20'
      - series: 'proxmox_watchdog_cluster_storage_active{cluster="home",node="pve1",storage="nfs"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: PveStorageFull
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, node: pve1, storage: local }
            exp_annotations:
              summary: 'The storage local of pve1 is nearly full'
              description: 'local of pve1 in home is 91% full.'
              runbook_url: docs/runbook.md#pvestoragefull
      - eval_time: 5m
        alertname: PveStorageInactive
        exp_alerts:
          - exp_labels: { severity: critical, cluster: home, node: pve1, storage: nfs }
            exp_annotations:
              summary: 'The storage nfs of pve1 is not active'
              description: 'nfs has not been active on pve1 of home for 5 minutes.'
              runbook_url: docs/runbook.md#pvestorageinactive

  - name: missing or old backups and failing or overdue replication fire their alerts
    interval: 5m
    input_series:
      - series: 'proxmox_watchdog_cluster_backup_age_seconds{cluster="home",guest="qemu/100"}'
        values: '172801x24'
      - series: 'proxmox_watchdog_cluster_guest_backed_up{cluster="home",guest="qemu/100"}'
        values: '1x24'
      - series: 'proxmox_watchdog_cluster_guest_backed_up{cluster="home",guest="qemu/101"}'
        values: '0x24'
      # No backup job covers this guest, so its manual backup is allowed to age.
      - series: 'proxmox_watchdog_cluster_backup_age_seconds{cluster="home",guest="qemu/101"}'
        values: '900000x24'
      - series: 'proxmox_watchdog_cluster_replication_failures{cluster="home",exported_job="100-0"}'
        values: '2x24'
      - series: 'proxmox_watchdog_cluster_replication_age_seconds{cluster="home",exported_job="100-0"}'
        values: '97201x24'
      - series: 'proxmox_watchdog_cluster_replication_age_seconds{cluster="home",exported_job="101-0"}'
        values: '90000x24'
      - series: 'proxmox_watchdog_cluster_replication_on_hold{cluster="home",exported_job="100-0"}'
        values: '0x24'
      # One of this job's nodes is in maintenance.
      - series: 'proxmox_watchdog_cluster_replication_failures{cluster="home",exported_job="102-0"}'
        values: '9x24'
      - series: 'proxmox_watchdog_cluster_replication_age_seconds{cluster="home",exported_job="102-0"}'
        values: '900000x24'
      - series: 'proxmox_watchdog_cluster_replication_on_hold{cluster="home",exported_job="102-0"}'
        values: '1x24'
    alert_rule_test:
      - eval_time: 1h
        alertname: PveBackupFailed
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, guest: qemu/100 }
            exp_annotations:
              summary: 'The last good backup of qemu/100 of home is old'
              description: 'The last good backup of qemu/100 is 2d 0h 0m 1s old.'
              runbook_url: docs/runbook.md#pvebackupfailed
      - eval_time: 1h
        alertname: PveGuestNotBackedUp
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, guest: qemu/101 }
            exp_annotations:
              summary: 'qemu/101 of home is not backed up'
              description: 'qemu/101 of home is not covered by any enabled backup job.'
              runbook_url: docs/runbook.md#pveguestnotbackedup
      - eval_time: 15m
        alertname: PveReplicationFailed
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, exported_job: 100-0 }
            exp_annotations:
              summary: 'The replication 100-0 of home is failing'
              description: 'The replication job has failed 2 times in a row.'
              runbook_url: docs/runbook.md#pvereplicationfailed
      - eval_time: 30m
        alertname: PveReplicationStale
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, exported_job: 100-0 }
            exp_annotations:
              summary: 'The replication 100-0 of home is overdue'
              description: 'The last good replication is 1d 3h 0m 1s old.'
              runbook_url: docs/runbook.md#pvereplicationstale

  - name: an HA service in the error or fence state fires an alert
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_cluster_ha_service_state{cluster="home",service="vm:100",node="pve1",state="error"}'
        values: '1x10'
      - series: 'proxmox_watchdog_cluster_ha_service_state{cluster="home",service="vm:100",node="pve1",state="started"}'
        values: '0x10'
      - series: 'proxmox_watchdog_cluster_ha_service_state{cluster="home",service="vm:101",node="pve3",state="fence"}'
        values: '0 1x10'
    alert_rule_test:
      - eval_time: 1m
        alertname: PveHaError
        exp_alerts:
          - exp_labels: { severity: critical, cluster: home, service: 'vm:100', node: pve1, state: error }
            exp_annotations:
              summary: 'HA has given up on vm:100 of home'
              description: 'vm:100 on pve1 is in the error state. HA will not manage it until you clear the error.'
              runbook_url: docs/runbook.md#pvehaerror
      - eval_time: 30s
        alertname: PveHaFence
        exp_alerts:
          - exp_labels: { severity: critical, cluster: home, service: 'vm:101', node: pve3, state: fence }
            exp_annotations:
              summary: 'HA is fencing pve3 of home'
              description: 'vm:101 is waiting for pve3 to be fenced.'
              runbook_url: docs/runbook.md#pvehafence

  - name: a pending reboot, updates, clock skew, an expiring certificate and API errors fire their alerts
    interval: 5m
    input_series:
      - series: 'node_reboot_required{cluster="home",node="pve1"}'
        values: '1x24'
      - series: 'node_reboot_required{cluster="home",node="pve2"}'
        values: '0x24'
      - series: 'proxmox_watchdog_cluster_updates_pending{cluster="home",node="pve1"}'
        values: '7x24'
      - series: 'proxmox_watchdog_cluster_time_skew_seconds{instance="w",cluster="home",node="pve1"}'
        values: '60x24'
      - series: 'proxmox_watchdog_cluster_time_skew_seconds{instance="w",cluster="home",node="pve2"}'
        values: '60x24'
      - series: 'proxmox_watchdog_cluster_time_skew_seconds{instance="w",cluster="home",node="pve3"}'
        values: '64x24'
      - series: 'proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds{cluster="home",node="pve1",file="pve-ssl.pem"}'
        values: '1000000x24'
      - series: 'proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds{cluster="home",node="pve1",file="pveproxy-ssl.pem"}'
        values: '1100000x24'
      - series: 'proxmox_watchdog_cluster_api_errors_total{instance="w",cluster="home",endpoint="https://pve1:8006",section="updates",code="forbidden"}'
        values: '0+1x24'
      - series: 'proxmox_watchdog_cluster_api_errors_total{instance="w",cluster="home",endpoint="https://pve2:8006",section="status",code="timeout"}'
        values: '0+1x24'
    alert_rule_test:
      - eval_time: 1h
        alertname: PveRebootRequired
        exp_alerts:
          - exp_labels: { severity: info, cluster: home, node: pve1 }
            exp_annotations:
              summary: 'pve1 of home needs a reboot for its new kernel'
              description: 'pve1 has a newer kernel installed than the one it is running.'
              runbook_url: docs/runbook.md#pverebootrequired
      - eval_time: 1h
        alertname: PveUpdatesPending
        exp_alerts:
          - exp_labels: { severity: info, cluster: home, node: pve1 }
            exp_annotations:
              summary: 'pve1 of home has updates to install'
              description: '7 packages of pve1 can be updated.'
              runbook_url: docs/runbook.md#pveupdatespending
      - eval_time: 20m
        alertname: PveTimeSkew
        exp_alerts:
          - exp_labels: { severity: warning, instance: w, cluster: home, node: pve3 }
            exp_annotations:
              summary: 'The clock of pve3 of home is out of sync'
              description: 'The clock of pve3 differs from the others by 4s.'
              runbook_url: docs/runbook.md#pvetimeskew
      - eval_time: 1h
        alertname: PveCertificateExpiring
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, node: pve1, file: pve-ssl.pem }
            exp_annotations:
              summary: 'A certificate of pve1 of home expires soon'
              description: 'pve-ssl.pem of pve1 expires in 11d 12h 46m 40s.'
              runbook_url: docs/runbook.md#pvecertificateexpiring
      - eval_time: 1h
        alertname: PveApiUnreadable
        exp_alerts:
          - exp_labels: { severity: warning, instance: w, cluster: home, endpoint: 'https://pve1:8006', code: forbidden }
            exp_annotations:
              summary: 'The API of https://pve1:8006 cannot be read in full'
              description: >-
                Requests to https://pve1:8006 of home are failing with the error forbidden. Run `proxmox-watchdog
                proxmox check` to find the cause.
              runbook_url: docs/runbook.md#pveapiunreadable

  - name: alerts about a node's boot and fencing fire for as long as the watchdog's metrics are set
    interval: 30s
    input_series:
      - series: 'proxmox_watchdog_node_guests_not_started{instance="w",cluster="home",node="pve1"}'
        values: '0 1x4 0x4'
      - series: 'proxmox_watchdog_node_fence_countdown{instance="w",cluster="home",node="pve2"}'
        values: '_ 1x2 0x6'
      - series: 'proxmox_watchdog_node_rebooted_unexpectedly{instance="w",cluster="home",node="pve3"}'
        values: '_ _ 1x4 0x3'
    alert_rule_test:
      - eval_time: 1m
        alertname: PveGuestNotStarted
        exp_alerts: []
      - eval_time: 1m30s
        alertname: PveGuestNotStarted
        exp_alerts:
          - exp_labels: { severity: critical, instance: w, cluster: home, node: pve1 }
            exp_annotations:
              summary: 'Guests of pve1 have not started since it booted'
              description: >-
                Some guests that should start when pve1 boots are not running. Run `proxmox-watchdog guests --down` to
                list them.
              runbook_url: docs/runbook.md#pveguestnotstarted
      - eval_time: 3m
        alertname: PveGuestNotStarted
        exp_alerts: []
      - eval_time: 30s
        alertname: PveFenceCountdown
        exp_alerts:
          - exp_labels: { severity: critical, instance: w, cluster: home, node: pve2 }
            exp_annotations:
              summary: 'pve2 is about to be reset by its watchdog'
              description: >-
                According to its journal, pve2 of home is about to reset itself, because its HA agent (LRM) has lost its
                lock or has stopped feeding the watchdog.
              runbook_url: docs/runbook.md#pvefencecountdown
      - eval_time: 2m30s
        alertname: PveFenceCountdown
        exp_alerts: []
      - eval_time: 30s
        alertname: PveNodeRebooted
        exp_alerts: []
      - eval_time: 1m
        alertname: PveNodeRebooted
        exp_alerts:
          - exp_labels: { severity: critical, instance: w, cluster: home, node: pve3 }
            exp_annotations:
              summary: 'pve3 has rebooted unexpectedly'
              description: >-
                Run `proxmox-watchdog why pve3` to look for the cause in the journals.
              runbook_url: docs/runbook.md#pvenoderebooted
      - eval_time: 4m
        alertname: PveNodeRebooted
        exp_alerts: []

  - name: a stopped guest fires if onboot or HA should run it, unless it is silenced
    interval: 1m
    input_series:
      # This guest should run because onboot is set.
      - series: 'pve_up{instance="home",id="qemu/100"}'
        values: '0x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/100",node="pve1",type="qemu"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="qemu/100",node="pve1",name="web",type="qemu",template="0",tags="no-alerts;prod"}'
        values: '1x10'
      # This guest should run because HA requests it, although onboot is not set.
      - series: 'pve_up{instance="home",id="lxc/101"}'
        values: '0x10'
      - series: 'pve_ha_state{instance="home",id="lxc/101",state="started"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="lxc/101",node="pve1",name="db",type="lxc",template="0",tags=""}'
        values: '1x10'
      # This guest was deliberately stopped in HA.
      - series: 'pve_up{instance="home",id="qemu/102"}'
        values: '0x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/102",node="pve1",type="qemu"}'
        values: '1x10'
      - series: 'pve_ha_state{instance="home",id="qemu/102",state="stopped"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="qemu/102",node="pve1",name="c",type="qemu",template="0",tags=""}'
        values: '1x10'
      # This guest is silenced by a tag.
      - series: 'pve_up{instance="home",id="qemu/103"}'
        values: '0x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/103",node="pve1",type="qemu"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="qemu/103",node="pve1",name="d",type="qemu",template="0",tags="a;maintenance;z"}'
        values: '1x10'
      # This guest is being backed up.
      - series: 'pve_up{instance="home",id="qemu/104"}'
        values: '0x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/104",node="pve1",type="qemu"}'
        values: '1x10'
      - series: 'pve_lock_state{instance="home",id="qemu/104",state="backup"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="qemu/104",node="pve1",name="e",type="qemu",template="0",tags=""}'
        values: '1x10'
      # This guest is on an offline node.
      - series: 'pve_up{instance="home",id="qemu/105"}'
        values: '0x10'
      - series: 'pve_up{instance="home",id="node/pve2"}'
        values: '0x10'
      - series: 'pve_up{instance="home",id="node/pve1"}'
        values: '1x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/105",node="pve2",type="qemu"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="qemu/105",node="pve2",name="f",type="qemu",template="0",tags=""}'
        values: '1x10'
      # One guest is a template, and the other is not expected to run.
      - series: 'pve_up{instance="home",id="qemu/106"}'
        values: '0x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/106",node="pve1",type="qemu"}'
        values: '1x10'
      - series: 'pve_guest_info{instance="home",id="qemu/106",node="pve1",name="g",type="qemu",template="1",tags=""}'
        values: '1x10'
      - series: 'pve_up{instance="home",id="qemu/107"}'
        values: '0x10'
      - series: 'pve_onboot_status{instance="home",id="qemu/107",node="pve1",type="qemu"}'
        values: '0x10'
      - series: 'pve_guest_info{instance="home",id="qemu/107",node="pve1",name="h",type="qemu",template="0",tags=""}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: PveGuestDown
        exp_alerts: []
      - eval_time: 5m
        alertname: PveGuestDown
        exp_alerts:
          - exp_labels: { severity: critical, instance: home, id: qemu/100, node: pve1, name: web, tags: no-alerts;prod }
            exp_annotations:
              summary: 'web (qemu/100) is down but should be running'
              description: >-
                web on pve1 has been stopped for 5 minutes, but should be running. Tag it no-alert or maintenance to
                silence this alert.
              runbook_url: docs/runbook.md#pveguestdown
          - exp_labels: { severity: critical, instance: home, id: lxc/101, node: pve1, name: db }
            exp_annotations:
              summary: 'db (lxc/101) is down but should be running'
              description: >-
                db on pve1 has been stopped for 5 minutes, but should be running. Tag it no-alert or maintenance to
                silence this alert.
              runbook_url: docs/runbook.md#pveguestdown

  - name: a maintenance tag fires after a day even if the guest migrates, and a lock fires after three hours
    interval: 5m
    input_series:
      - series: 'pve_guest_info{instance="home",id="qemu/100",node="pve1",name="web",type="qemu",template="0",tags="maintenance"}'
        values: '1x120'
      - series: 'pve_guest_info{instance="home",id="qemu/100",node="pve2",name="web",type="qemu",template="0",tags="maintenance;prod"}'
        values: '_x120 1x200'
      - series: 'pve_guest_info{instance="home",id="qemu/101",node="pve1",name="db",type="qemu",template="0",tags="no-maintenance"}'
        values: '1x320'
      - series: 'pve_lock_state{instance="home",id="qemu/101",state="backup"}'
        values: '1x120'
      - series: 'pve_lock_state{instance="home",id="qemu/102",state="suspended"}'
        values: '1x120'
    alert_rule_test:
      - eval_time: 23h
        alertname: PveGuestMaintenanceTagStale
        exp_alerts: []
      - eval_time: 24h
        alertname: PveGuestMaintenanceTagStale
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, id: qemu/100, name: web }
            exp_annotations:
              summary: 'web (qemu/100) has been tagged maintenance for a day'
              description: 'While the tag is set, you will not be alerted if web goes down. Remove the tag when you are done.'
              runbook_url: docs/runbook.md#pveguestmaintenancetagstale
      - eval_time: 3h
        alertname: PveGuestLockStuck
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, id: qemu/101, state: backup }
            exp_annotations:
              summary: 'qemu/101 has been locked for three hours'
              description: 'qemu/101 is locked (backup). If no task is running on it, the lock was left behind.'
              runbook_url: docs/runbook.md#pveguestlockstuck
