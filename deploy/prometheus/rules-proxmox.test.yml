rule_files: [rules-proxmox.yml]
evaluation_interval: 1m

tests:
  # test/faces/rules-agreement.test.ts compares the rules with the watchdog's own alerts. These tests cover their texts,
  # and the rules that also work with prometheus-pve-exporter.
  - name: a finding fires once it has lasted, and the summary names its subject
    interval: 1m
    input_series:
      - series: 'proxmox_watchdog_check_failing{alert="PveStorageFull",cluster="home",node="pve1",storage="local"}'
        values: '1x10'
      - series: 'proxmox_watchdog_check_failing{alert="PveQuorumLost",cluster="home"}'
        values: '1x10'
      - series: 'proxmox_watchdog_check_failing{alert="PveQuorumLost",cluster="attic",node="pve3"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: PveStorageFull
        exp_alerts: []
      - eval_time: 5m
        alertname: PveStorageFull
        exp_alerts:
          - exp_labels: { severity: warning, cluster: home, node: pve1, storage: local }
            exp_annotations:
              summary: 'Storage pve1/local in cluster home is nearly full'
              description: >-
                A storage is more than 90 % full (`thresholds.storageFull`). Delete data that you no longer need, such as
                old snapshots and backups, or enlarge the storage.
              runbook_url: docs/runbook.md#pvestoragefull
      - eval_time: 1m
        alertname: PveQuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, cluster: home }
            exp_annotations:
              summary: 'cluster home has lost quorum'
              description: &quorum >-
                A node, or the whole cluster, has lost quorum. Nodes with active HA will reset themselves.
                Check the network between the nodes, and run `pvecm status` on each.
              runbook_url: docs/runbook.md#pvequorumlost
          - exp_labels: { severity: critical, cluster: attic, node: pve3 }
            exp_annotations:
              summary: 'pve3 in cluster attic has lost quorum'
              description: *quorum
              runbook_url: docs/runbook.md#pvequorumlost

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
              summary: 'web (qemu/100) has had the maintenance tag for 24 hours'
              description: 'While the tag is set, you will not be alerted if web goes down. Remove the tag when you are done.'
              runbook_url: docs/runbook.md#pveguestmaintenancetagstale
      - eval_time: 3h
        alertname: PveGuestLockStuck
        exp_alerts:
          - exp_labels: { severity: warning, instance: home, id: qemu/101, state: backup }
            exp_annotations:
              summary: 'qemu/101 has been locked for three hours'
              description: 'qemu/101 is locked (backup). If no task is running on it, the lock is stale.'
              runbook_url: docs/runbook.md#pveguestlockstuck
