# Alert rules for Proxmox clusters. The first group uses the watchdog's /metrics. The second uses /pve, and also works
# with prometheus-pve-exporter. See docs/prometheus-setup.md for the scrape jobs.
#
# The watchdog raises the same alerts itself, and can add details that no metric has, such as the cause of a reboot. To
# avoid duplicates, either list them in `alerts.disable` or omit this file.
groups:
  - name: proxmox-cluster
    rules:
      - alert: PveNodeOffline
        # This does not fire for a node that is in maintenance or was turned off on request.
        expr: |
          proxmox_watchdog_cluster_node_online == 0
            unless on (instance, cluster, node)
              label_replace(proxmox_watchdog_host_hands_off == 1, "node", "$1", "host", "(.*)")
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.node }} is offline in cluster {{ $labels.cluster }}'
          description: >-
            According to the quorate nodes, {{ $labels.node }} has been offline for 2 minutes.
          runbook_url: docs/runbook.md#pvenodeoffline

      - alert: PveQuorumLost
        expr: proxmox_watchdog_cluster_quorate == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.cluster }} has lost quorum'
          description: >-
            No reachable node of {{ $labels.cluster }} has quorum. Nothing can be changed or started, and nodes with
            active HA will reset themselves.
          runbook_url: docs/runbook.md#pvequorumlost

      - alert: PveMarginZero
        # Single nodes and two-node clusters without a third vote are excluded, because they never have a margin.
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
          summary: 'The cluster {{ $labels.cluster }} cannot lose another vote'
          description: >-
            {{ $labels.cluster }} will lose quorum if it loses one more node. Do not reboot or update any node now.
          runbook_url: docs/runbook.md#pvemarginzero

      - alert: PveQDeviceDown
        expr: proxmox_watchdog_cluster_qdevice_up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The QDevice of {{ $labels.cluster }} is not voting'
          description: >-
            The QDevice of {{ $labels.cluster }} has been offline for 2 minutes. The cluster can tolerate fewer node
            failures without it.
          runbook_url: docs/runbook.md#pveqdevicedown

      - alert: PveVotesMissing
        expr: proxmox_watchdog_cluster_votes_present < proxmox_watchdog_cluster_votes_expected
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The cluster {{ $labels.cluster }} is missing votes'
          description: >-
            Only {{ $value }} of the expected votes of {{ $labels.cluster }} have been present for 15 minutes.
          runbook_url: docs/runbook.md#pvevotesmissing

      - alert: PveViewsDisagree
        expr: proxmox_watchdog_cluster_views_agree == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The nodes of {{ $labels.cluster }} disagree about its state'
          description: >-
            The nodes of {{ $labels.cluster }} disagree about membership or quorum. Run `proxmox-watchdog cluster` to
            see which nodes disagree.
          runbook_url: docs/runbook.md#pveviewsdisagree

      - alert: PveViewStale
        # A node that is known to be offline is not expected to report.
        expr: |
          proxmox_watchdog_cluster_view_age_seconds > 180
            unless on (instance, cluster, node) proxmox_watchdog_cluster_node_online == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.node }} is not reporting its view of the cluster {{ $labels.cluster }}'
          description: >-
            The API of {{ $labels.node }} has not reported its view for {{ $value | humanizeDuration }}.
          runbook_url: docs/runbook.md#pveviewstale

      - alert: PveStorageFull
        expr: proxmox_watchdog_cluster_storage_used_ratio > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The storage {{ $labels.storage }} of {{ $labels.node }} is nearly full'
          description: >-
            {{ $labels.storage }} of {{ $labels.node }} in {{ $labels.cluster }} is
            {{ $value | humanizePercentage }} full.
          runbook_url: docs/runbook.md#pvestoragefull

      - alert: PveStorageInactive
        expr: proxmox_watchdog_cluster_storage_active == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'The storage {{ $labels.storage }} of {{ $labels.node }} is not active'
          description: >-
            {{ $labels.storage }} has not been active on {{ $labels.node }} of {{ $labels.cluster }} for 5 minutes.
          runbook_url: docs/runbook.md#pvestorageinactive

      - alert: PveBackupFailed
        # This checks the age of the last successful backup. Raise the threshold if backups run less often than daily.
        expr: |
          proxmox_watchdog_cluster_backup_age_seconds > 2 * 86400
            and on (instance, cluster, guest) proxmox_watchdog_cluster_guest_backed_up == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The last good backup of {{ $labels.guest }} of {{ $labels.cluster }} is old'
          description: >-
            The last good backup of {{ $labels.guest }} is {{ $value | humanizeDuration }} old.
          runbook_url: docs/runbook.md#pvebackupfailed

      - alert: PveGuestNotBackedUp
        expr: proxmox_watchdog_cluster_guest_backed_up == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.guest }} of {{ $labels.cluster }} is not backed up'
          description: >-
            {{ $labels.guest }} of {{ $labels.cluster }} is not covered by any enabled backup job.
          runbook_url: docs/runbook.md#pveguestnotbackedup

      - alert: PveReplicationFailed
        # The replication job is in `exported_job`, because `job` is the scrape job. This does not fire while one of the
        # job's nodes is in maintenance.
        expr: |
          proxmox_watchdog_cluster_replication_failures > 0
            unless on (instance, cluster, exported_job) proxmox_watchdog_cluster_replication_on_hold == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The replication {{ $labels.exported_job }} of {{ $labels.cluster }} is failing'
          description: >-
            The replication job has failed {{ $value }} times in a row.
          runbook_url: docs/runbook.md#pvereplicationfailed

      - alert: PveReplicationStale
        # The watchdog uses each job's own interval, but this rule uses 27 hours for all jobs.
        expr: |
          proxmox_watchdog_cluster_replication_age_seconds > 97200
            unless on (instance, cluster, exported_job) proxmox_watchdog_cluster_replication_on_hold == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The replication {{ $labels.exported_job }} of {{ $labels.cluster }} is overdue'
          description: >-
            The last good replication is {{ $value | humanizeDuration }} old.
          runbook_url: docs/runbook.md#pvereplicationstale

      - alert: PveHaError
        expr: proxmox_watchdog_cluster_ha_service_state{state="error"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'HA has given up on {{ $labels.service }} of {{ $labels.cluster }}'
          description: >-
            {{ $labels.service }} on {{ $labels.node }} is in the error state. HA will not manage it until you clear the
            error.
          runbook_url: docs/runbook.md#pvehaerror

      - alert: PveHaFence
        expr: proxmox_watchdog_cluster_ha_service_state{state="fence"} == 1
        labels:
          severity: critical
        annotations:
          summary: 'HA is fencing {{ $labels.node }} of {{ $labels.cluster }}'
          description: >-
            {{ $labels.service }} is waiting for {{ $labels.node }} to be fenced.
          runbook_url: docs/runbook.md#pvehafence

      - alert: PveRebootRequired
        expr: node_reboot_required == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} needs a reboot for its new kernel'
          description: >-
            {{ $labels.node }} has a newer kernel installed than the one it is running.
          runbook_url: docs/runbook.md#pverebootrequired

      - alert: PveUpdatesPending
        expr: proxmox_watchdog_cluster_updates_pending > 0
        for: 1h
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.cluster }} has updates to install'
          description: >-
            {{ $value }} packages of {{ $labels.node }} can be updated.
          runbook_url: docs/runbook.md#pveupdatespending

      - alert: PveTimeSkew
        # Nodes are compared with the cluster's median, because an offset that all of them share is the watchdog's own.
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
          summary: 'The clock of {{ $labels.node }} of {{ $labels.cluster }} is out of sync'
          description: >-
            The clock of {{ $labels.node }} differs from the others by {{ $value | humanizeDuration }}.
          runbook_url: docs/runbook.md#pvetimeskew

      - alert: PveCertificateExpiring
        # Proxmox renews its own certificates when less than two weeks are left.
        expr: proxmox_watchdog_cluster_certificate_expiry_timestamp_seconds - time() < 12 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'A certificate of {{ $labels.node }} of {{ $labels.cluster }} expires soon'
          description: >-
            {{ $labels.file }} of {{ $labels.node }} expires in {{ $value | humanizeDuration }}.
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
          summary: 'The API of {{ $labels.endpoint }} cannot be read in full'
          description: >-
            Requests to {{ $labels.endpoint }} of {{ $labels.cluster }} are failing with the error {{ $labels.code }}.
            Run `proxmox-watchdog proxmox check` to find the cause.
          runbook_url: docs/runbook.md#pveapiunreadable

      - alert: PveGuestNotStarted
        expr: proxmox_watchdog_node_guests_not_started == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Guests of {{ $labels.node }} have not started since it booted'
          description: >-
            Some guests that should start when {{ $labels.node }} boots are not running. Run `proxmox-watchdog guests
            --down` to list them.
          runbook_url: docs/runbook.md#pveguestnotstarted

      - alert: PveFenceCountdown
        expr: proxmox_watchdog_node_fence_countdown == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.node }} is about to be reset by its watchdog'
          description: >-
            According to its journal, {{ $labels.node }} of {{ $labels.cluster }} is about to reset itself, because its
            HA agent (LRM) has lost its lock or has stopped feeding the watchdog.
          runbook_url: docs/runbook.md#pvefencecountdown

      - alert: PveNodeRebooted
        expr: proxmox_watchdog_node_rebooted_unexpectedly == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.node }} has rebooted unexpectedly'
          description: >-
            Run `proxmox-watchdog why {{ $labels.node }}` to look for the cause in the journals.
          runbook_url: docs/runbook.md#pvenoderebooted

  - name: proxmox-guests
    rules:
      - alert: PveGuestDown
        # A guest should be running if HA requests it or, without HA, if onboot is set. Guests are excluded if a tag
        # silences them, if a task has locked them, or if their node is offline, which has its own alert.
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
          summary: '{{ $labels.name }} ({{ $labels.id }}) is down but should be running'
          description: >-
            {{ $labels.name }} on {{ $labels.node }} has been stopped for 5 minutes, but should be running. Tag it
            no-alert or maintenance to silence this alert.
          runbook_url: docs/runbook.md#pveguestdown

      - alert: PveGuestMaintenanceTagStale
        # The node label is dropped, because the guest may migrate in the meantime.
        expr: max by (job, instance, id, name) (pve_guest_info{template!="1", tags=~"(.*;)?maintenance(;.*)?"}) == 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.name }} ({{ $labels.id }}) has been tagged maintenance for a day'
          description: >-
            While the tag is set, you will not be alerted if {{ $labels.name }} goes down. Remove the tag when you are done.
          runbook_url: docs/runbook.md#pveguestmaintenancetagstale

      - alert: PveGuestLockStuck
        expr: pve_lock_state{state!="suspended"} == 1
        for: 3h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.id }} has been locked for three hours'
          description: >-
            {{ $labels.id }} is locked ({{ $labels.state }}). If no task is running on it, the lock was left behind.
          runbook_url: docs/runbook.md#pveguestlockstuck
