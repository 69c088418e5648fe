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
            summary: Alerts cannot be delivered through {{ $labels.channel }}
            description: The watchdog's channel {{ $labels.channel }} ({{ $labels.type }}) has accepted no messages for 15 minutes. Its messages are queued, and are sent through the next channel of their receiver if there is one.
            runbook_url: docs/runbook.md#watchdogchannelfailing
        - alert: WatchdogDeadLetters
          expr: proxmox_watchdog_channel_dead_letters > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} alerts were never delivered through {{ $labels.channel }}"
            description: The channel {{ $labels.channel }} ({{ $labels.type }}) permanently rejected {{ $value }} messages, or did not accept them before they expired. `proxmox-watchdog alerts dead` shows them.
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
            description: The last alert delivery drill on {{ $labels.instance }} failed, or the next one is overdue. Real alerts may not be delivered.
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
        - alert: PveApiUnreadable
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveApiUnreadable"})
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: API requests to {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} are failing
            description: A node is rejecting the API token or denying access to some data, or a different server is responding at its address. Run `proxmox-watchdog proxmox check` to see what is missing.
            runbook_url: docs/runbook.md#pveapiunreadable
        - alert: PveHaError
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveHaError"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: HA has given up on {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }}
            description: HA has given up on a service, which will remain unmanaged until an operator intervenes. Fix the cause, then press Start in the watchdog’s web UI, or set its HA state to disabled, then started.
            runbook_url: docs/runbook.md#pvehaerror
        - alert: PveHaFence
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveHaFence"})
          labels:
            severity: critical
          annotations:
            summary: HA is fencing {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }}
            description: HA is fencing a node. Once the node is confirmed to be down, its services will start on other nodes. Wait for HA to recover the guests, and do not start them manually.
            runbook_url: docs/runbook.md#pvehafence
        - alert: PveHaStuck
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveHaStuck"})
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: HA cannot manage {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }}
            description: "HA cannot manage a guest: no node is available for it, its state is unknown, or the resource manager on its node has stopped reporting. Run `ha-manager status` on a node."
            runbook_url: docs/runbook.md#pvehastuck
        - alert: PveFenceCountdown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveFenceCountdown"})
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is about to be reset by its HA watchdog"
            description: A node’s journal shows that its HA watchdog is about to reset it. Check the cluster network immediately.
            runbook_url: docs/runbook.md#pvefencecountdown
        - alert: PveHaUnrecoverable
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveHaUnrecoverable"})
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: HA would be unable to restart {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} if its node failed
            description: If a guest’s node failed, HA would be unable to restart the guest elsewhere, for example because it has a local disk. Run `proxmox-watchdog what-if` to see what else a failure would affect.
            runbook_url: docs/runbook.md#pvehaunrecoverable
        - alert: PvePrivilegeLost
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PvePrivilegeLost"})
          for: 6m
          labels:
            severity: warning
          annotations:
            summary: The API token for cluster {{ $labels.cluster }} has lost a privilege
            description: The API token no longer has an optional privilege that it used to have, for example after an upgrade of Proxmox VE. The alert includes the command to grant it. Run the command from the alert as root on a node.
            runbook_url: docs/runbook.md#pveprivilegelost
        - alert: PveNodeJoined
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeJoined"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is missing from the configuration"
            description: A node has joined the cluster but is not configured as a host or an endpoint, so the watchdog does not protect it. Run `proxmox-watchdog setup proxmox` to add it.
            runbook_url: docs/runbook.md#pvenodejoined
        - alert: PveNodeLeft
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeLeft"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.node }} has left cluster {{ $labels.cluster }}"
            description: A node has left the cluster, but is still in the configuration as a host or an endpoint. Run `proxmox-watchdog setup proxmox` to remove it.
            runbook_url: docs/runbook.md#pvenodeleft
        - alert: PveQuorumLost
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveQuorumLost"})
          for: 15s
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} has lost quorum"
            description: A node, or the whole cluster, has lost quorum. Nodes with active HA will reset themselves. Check the network between the nodes, and run `pvecm status` on each.
            runbook_url: docs/runbook.md#pvequorumlost
        - alert: PveMarginZero
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveMarginZero"})
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: cluster {{ $labels.cluster }} will lose quorum if one more vote is lost
            description: The cluster is missing votes and cannot lose another without losing quorum. Do not reboot another node until the missing votes are back.
            runbook_url: docs/runbook.md#pvemarginzero
        - alert: PveVotesMissing
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveVotesMissing"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: cluster {{ $labels.cluster }} is missing quorum votes
            description: Votes from offline nodes or the QDevice have been missing for 15 minutes. Nodes that are off on purpose are not reported. Bring the missing members back online, or remove them from the cluster.
            runbook_url: docs/runbook.md#pvevotesmissing
        - alert: PveQDeviceDown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveQDeviceDown"})
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: The QDevice for cluster {{ $labels.cluster }} is not voting
            description: The QDevice is not voting. The cluster still has quorum, but can tolerate fewer failures. Check that the QDevice host is reachable and that corosync-qnetd is running.
            runbook_url: docs/runbook.md#pveqdevicedown
        - alert: PveTokenExpiring
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveTokenExpiring"})
          labels:
            severity: warning
          annotations:
            summary: The API token for cluster {{ $labels.cluster }} expires soon
            description: The API token expires within 14 days, and is in the last quarter of its life. This is reported again two days before it expires. Run `proxmox-watchdog setup proxmox --replace-token`.
            runbook_url: docs/runbook.md#pvetokenexpiring
        - alert: PveViewsDisagree
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveViewsDisagree"})
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: The nodes of cluster {{ $labels.cluster }} disagree about its state
            description: The nodes disagree about cluster membership, quorum or the corosync.conf version. Run `proxmox-watchdog cluster` to see what each node reports.
            runbook_url: docs/runbook.md#pveviewsdisagree
        - alert: PveViewStale
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveViewStale"})
          for: 3m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is not reporting its status"
            description: An online node is not reporting the cluster status, or no node is reporting it. Actions that depend on the status are blocked. Run `proxmox-watchdog proxmox check` to test the connection.
            runbook_url: docs/runbook.md#pveviewstale
        - alert: PveBondDegraded
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveBondDegraded"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Network bond {{ $labels.bond }} on {{ $labels.node }} has lost its link on {{ $labels.port }}
            description: A member of a network bond has no link, has left the bond or is missing. Run `cat /proc/net/bonding/*` on the node, then check the cable, the switch port and the network card.
            runbook_url: docs/runbook.md#pvebonddegraded
        - alert: PveShutdownStuck
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveShutdownStuck"})
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is stuck shutting down its guests"
            description: The shutdown of a node’s guests has made no progress for 15 minutes, or for the guest’s own shutdown timeout if that is longer. Stop the guest in Proxmox. If that fails, check the storages and shares that it uses.
            runbook_url: docs/runbook.md#pveshutdownstuck
        - alert: PveCertificateExpiring
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveCertificateExpiring"})
          labels:
            severity: warning
          annotations:
            summary: A certificate on {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} expires soon
            description: A node certificate expires within 12 days (`thresholds.certificateDaysLeft`), or a short-lived one is in the last quarter of its lifetime. Proxmox normally renews its own certificates two weeks before they expire. Renew the certificate with `pvecm updatecerts` or ACME.
            runbook_url: docs/runbook.md#pvecertificateexpiring
        - alert: PveTimeSkew
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveTimeSkew"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The clock on {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is out of sync
            description: A node’s clock is out of sync with the other nodes, or a lone node’s with the watchdog. Check the node’s time service (chrony).
            runbook_url: docs/runbook.md#pvetimeskew
        - alert: PveCorosyncLinkDown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveCorosyncLinkDown"})
          for: 3m
          labels:
            severity: warning
          annotations:
            summary: Corosync link {{ $labels.link }} is down
            description: A corosync link between two online nodes is down, so the cluster depends on its other links. Run `corosync-cfgtool -n` on these nodes, then check the cable, switch port and network card for that link.
            runbook_url: docs/runbook.md#pvecorosynclinkdown
        - alert: PveCorosyncLinkFlapping
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveCorosyncLinkFlapping"})
          labels:
            severity: warning
          annotations:
            summary: Corosync link {{ $labels.link }} is flapping
            description: A corosync link has gone down and come back up more than `thresholds.linkFlaps` times within an hour. Run `corosync-cfgtool -n` on these nodes, then check the cable, switch port and network card for that link.
            runbook_url: docs/runbook.md#pvecorosynclinkflapping
        - alert: PveNodeOffline
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeOffline"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.node }} is offline in cluster {{ $labels.cluster }}"
            description: The quorate nodes report that a node is offline. The alert is delayed by ten minutes after an intentional reboot, and does not fire for a host that is off on purpose. Check the node’s power and network connection.
            runbook_url: docs/runbook.md#pvenodeoffline
        - alert: PveNodeMemoryHigh
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeMemoryHigh"})
          for: 20m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is low on memory"
            description: A node’s memory usage has been above `thresholds.nodeMemory` for 20 minutes. Migrate a guest, reduce its memory or limit the ZFS cache before the kernel starts killing guests.
            runbook_url: docs/runbook.md#pvenodememoryhigh
        - alert: PveNodeRootDiskFull
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeRootDiskFull"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: The root disk of {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is nearly full
            description: A node's root file system usage has been above `thresholds.rootDiskFull` for 15 minutes. Find the cause with `du -xh /` on the node. Common causes are backups, ISO images, logs and old kernels.
            runbook_url: docs/runbook.md#pvenoderootdiskfull
        - alert: PveNodeRootDiskOutOfSpace
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeRootDiskOutOfSpace"})
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: The root disk of {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is full
            description: A node's root file system has been at least 99.5 % full, with less than 500 MiB available, for five minutes. Find the cause with `du -xh /` on the node. Common causes are backups, ISO images, logs and old kernels.
            runbook_url: docs/runbook.md#pvenoderootdiskoutofspace
        - alert: PveServiceDown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveServiceDown"})
          for: 7m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.service }} is not running on {{ $labels.node }}"
            description: An essential service, such as pvescheduler or pvestatd, is enabled on a node but is not running. One of Proxmox’s own daemons is reported within three minutes if it has failed. Run `systemctl status` on the node to see why, then start the service.
            runbook_url: docs/runbook.md#pveservicedown
        - alert: PveNodeRebooted
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNodeRebooted"})
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} has rebooted unexpectedly"
            description: A node has rebooted unexpectedly. The alert gives the cause, and resolves after an hour. Look into the cause; any guest that stays down gets an alert of its own.
            runbook_url: docs/runbook.md#pvenoderebooted
        - alert: PveRebootRequired
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveRebootRequired"})
          for: 1h
          labels:
            severity: info
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} needs a reboot to load its new kernel"
            description: A node is not running its newest installed kernel. Reboot the node at a convenient time.
            runbook_url: docs/runbook.md#pverebootrequired
        - alert: PveUpdatesPending
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveUpdatesPending"})
          for: 1h
          labels:
            severity: info
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} has updates to install"
            description: Package updates are available for a node. Install the updates at a convenient time.
            runbook_url: docs/runbook.md#pveupdatespending
        - alert: PveApplicationCertificateExpiring
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveApplicationCertificateExpiring"})
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The certificate of {{ with $labels.expiry }}{{ . }}{{ end }}{{ if or $labels.expiry }} in {{ end }}cluster {{ $labels.cluster }} needs to be renewed
            description: The certificate of a configured `https` URL has expired or is about to, by the rule of PveCertificateExpiring. The application still counts as up. Renew it on the web server or proxy.
            runbook_url: docs/runbook.md#pveapplicationcertificateexpiring
        - alert: PveApplicationDown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveApplicationDown"})
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.vmid }}{{ . }}{{ end }}{{ with $labels.application }}{{ if or $labels.vmid }}/{{ end }}{{ . }}{{ end }}{{ if or $labels.vmid $labels.application }} in {{ end }}cluster {{ $labels.cluster }} is down"
            description: An application that rings has failed for six minutes (or its `downAfter`) in a running guest or is in a restart loop, or a restart has not cured one. During a backup that has lost its storage, it may fail for 15 minutes. Check its log in the guest, or choose "Restart guest" in the watchdog’s web UI. If this is routine, set how long it may be off.
            runbook_url: docs/runbook.md#pveapplicationdown
        - alert: PveApplicationMissing
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveApplicationMissing"})
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.vmid }}{{ . }}{{ end }}{{ with $labels.application }}{{ if or $labels.vmid }}/{{ end }}{{ . }}{{ end }}{{ if or $labels.vmid $labels.application }} in {{ end }}cluster {{ $labels.cluster }} has stopped responding"
            description: An application that only warns has failed for six minutes (or its `downAfter`) in a running guest or is in a restart loop. It may be dead, or it may have been removed. Check it in the guest. If it was removed or this is routine, choose "Stop watching" or how long it may be off in the watchdog’s web UI.
            runbook_url: docs/runbook.md#pveapplicationmissing
        - alert: PveApplicationRestart
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveApplicationRestart"})
          labels:
            severity: warning
          annotations:
            summary: A restart of {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} has been announced
            description: A guest will be restarted in five minutes, because its applications are down and you have allowed that. This alert ignores quiet hours. If you are working in the guest, acknowledge this alert in the watchdog within five minutes to cancel the restart.
            runbook_url: docs/runbook.md#pveapplicationrestart
        - alert: PveApplicationStalled
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveApplicationStalled"})
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} has stopped responding during its backup"
            description: An application that rings has not responded for an hour (or a longer `downAfter`) during the backup of its guest. Open the backup’s task log. If it is not making progress, stop the task.
            runbook_url: docs/runbook.md#pveapplicationstalled
        - alert: PveDnsNotResolving
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDnsNotResolving"})
          labels:
            severity: warning
          annotations:
            summary: The DNS in {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} does not resolve outside names
            description: A DNS that used to resolve outside names responds, but has failed to resolve one for six minutes while the internet works. Check the servers that it forwards to.
            runbook_url: docs/runbook.md#pvednsnotresolving
        - alert: PveGuestAddressLost
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestAddressLost"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} has lost its IPv4 address"
            description: A guest has had no IPv4 address for 15 minutes, and its applications respond only on IPv6. The alert ends after a week, because that may be intended. Check your DHCP server, and the network settings in the guest.
            runbook_url: docs/runbook.md#pveguestaddresslost
        - alert: PveGuestDiskFull
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestDiskFull"})
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: The disk of container {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} is nearly full
            description: A container's root disk usage exceeds `thresholds.containerDiskFull`, or a file system in a VM exceeds `thresholds.vmDiskFull`. Delete files in the guest, or enlarge its disk.
            runbook_url: docs/runbook.md#pveguestdiskfull
        - alert: PveGuestMemoryStalled
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestMemoryStalled"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Container {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} is stalled for lack of memory
            description: A container is running, but spends much of its time waiting for memory. Give the container more memory, which takes effect at once, or restart it.
            runbook_url: docs/runbook.md#pveguestmemorystalled
        - alert: PveGuestLeftDown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestLeftDown"})
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} is still down"
            description: A guest without "Start at boot" was running until a failure stopped it, and has not been started since. The `no-alert` and `maintenance` tags silence this alert. Start it in the watchdog’s web UI or in Proxmox, or tag it no-recover and no-alert to leave it off.
            runbook_url: docs/runbook.md#pveguestleftdown
        - alert: PveGuestStopped
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestStopped"})
          for: 3m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} has stopped"
            description: A guest without "Start at boot" has stopped without a task, and has an application that rings but may be off. If you did not shut it down, start it in Proxmox and check the node’s journal.
            runbook_url: docs/runbook.md#pvegueststopped
        - alert: PveGuestOffAfterReboot
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestOffAfterReboot"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} has stayed off after a reboot"
            description: A guest without "Start at boot" ran until you rebooted its node, has stayed off, and has an application that rings. Start the guest in Proxmox, and turn on "Start at boot" in its Options. To leave it off, tag it no-alert.
            runbook_url: docs/runbook.md#pveguestoffafterreboot
        - alert: PveGuestStuck
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestStuck"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} shows no sign of life"
            description: "A guest runs again after a failure or a reported stop, but after 15 minutes shows none of the signs of life that it had before: its agent, a ping or an application. Open its console in Proxmox: it may be stuck in its boot."
            runbook_url: docs/runbook.md#pvegueststuck
        - alert: PveGuestRebooting
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestRebooting"})
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} keeps rebooting"
            description: A guest has booted eight times within an hour, or five times within a day without a task. Check its task history in Proxmox, and the log of its last boot.
            runbook_url: docs/runbook.md#pveguestrebooting
        - alert: PveGuestFrozen
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestFrozen"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} is frozen"
            description: A VM is frozen because of an I/O error, an internal error or a kernel panic, was paused for no known reason, or has been paused for longer than `thresholds.guestPaused`. Check the node’s journal to find the cause.
            runbook_url: docs/runbook.md#pveguestfrozen
        - alert: PveGuestOomKilled
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestOomKilled"})
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} was killed because memory ran out"
            description: The kernel killed a guest because memory ran out. The alert resolves once the guest has been running for ten minutes. Check that the node has enough memory for its guests and the ZFS cache.
            runbook_url: docs/runbook.md#pveguestoomkilled
        - alert: PveGuestNotStarted
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestNotStarted"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: Guests did not start when {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} booted
            description: Guests that are set to start at boot have not started since their node booted. Fix the cause and start the guests in the watchdog’s web UI or in Proxmox, or tag them no-recover and no-alert to leave them off.
            runbook_url: docs/runbook.md#pveguestnotstarted
        - alert: PveGuestAgentDown
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestAgentDown"})
          labels:
            severity: warning
          annotations:
            summary: The guest agent of {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} has stopped responding
            description: A running VM’s guest agent used to respond, and has now missed three requests in a row. Open the VM’s console. If the VM works, restart its guest agent.
            runbook_url: docs/runbook.md#pveguestagentdown
        - alert: PveCephWarning
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveCephWarning"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Ceph reports a warning in cluster {{ $labels.cluster }}
            description: Ceph reports HEALTH_WARN. Muted checks, the watchdog's own `noout` and the effects of a planned reboot are ignored. Run `ceph health detail` on a node.
            runbook_url: docs/runbook.md#pvecephwarning
        - alert: PveCephError
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveCephError"})
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: Ceph reports an error in cluster {{ $labels.cluster }}
            description: Ceph reports HEALTH_ERR, so guests may be unable to read or write. Run `ceph health detail` on a node.
            runbook_url: docs/runbook.md#pvecepherror
        - alert: PveDiskFailing
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDiskFailing"})
          labels:
            severity: critical
          annotations:
            summary: Disk {{ $labels.disk }} on {{ $labels.node }} is failing
            description: A disk has failed its SMART check. SSDs are queried directly; spinning disks are monitored through smartd. Make sure that the data on the disk is backed up, then replace the disk.
            runbook_url: docs/runbook.md#pvediskfailing
        - alert: PveDiskHot
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDiskHot"})
          labels:
            severity: warning
          annotations:
            summary: Disk {{ $labels.disk }} on {{ $labels.node }} is too hot
            description: An NVMe disk warns about its temperature, and about nothing else. Check the fans and the airflow around the disk, or fit a heat sink.
            runbook_url: docs/runbook.md#pvediskhot
        - alert: PveDiskBadSectors
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDiskBadSectors"})
          labels:
            severity: warning
          annotations:
            summary: Disk {{ $labels.disk }} on {{ $labels.node }} has bad sectors
            description: smartd reports that a disk has unreadable sectors or has failed a self-test. Check your backups and run a long self-test with smartctl. Replace the disk if the bad sector count grows.
            runbook_url: docs/runbook.md#pvediskbadsectors
        - alert: PveDiskWorn
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDiskWorn"})
          labels:
            severity: warning
          annotations:
            summary: SSD {{ $labels.disk }} on {{ $labels.node }} is worn out
            description: An SSD has used more of its rated life than `thresholds.ssdWear` allows. Order a replacement SSD, and check that the data on the worn one is backed up.
            runbook_url: docs/runbook.md#pvediskworn
        - alert: PveDiskMissing
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDiskMissing"})
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: Disk {{ $labels.disk }} on {{ $labels.node }} has vanished
            description: A disk that was in use has vanished from its node, and no new disk has replaced it. Check the disk’s cable and power, and replace the disk if it has failed.
            runbook_url: docs/runbook.md#pvediskmissing
        - alert: PveDiskIoErrors
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveDiskIoErrors"})
          labels:
            severity: warning
          annotations:
            summary: Disk {{ $labels.disk }} on {{ $labels.node }} has I/O errors
            description: A node’s kernel has logged I/O errors on a disk. Run `journalctl -k` on the node, then check the disk’s cable, power supply and SMART data.
            runbook_url: docs/runbook.md#pvediskioerrors
        - alert: PveRaidDegraded
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveRaidDegraded"})
          labels:
            severity: critical
          annotations:
            summary: Software RAID {{ $labels.array }} on {{ $labels.node }} is degraded
            description: The kernel or mdadm has logged that a software RAID has lost a member. Run `cat /proc/mdstat` on the node, or `lvs -a` for LVM, and reconnect or replace the missing disk.
            runbook_url: docs/runbook.md#pveraiddegraded
        - alert: PvePoolStopped
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PvePoolStopped"})
          labels:
            severity: critical
          annotations:
            summary: ZFS pool {{ $labels.pool }} on {{ $labels.node }} is not accepting writes
            description: The kernel has suspended a ZFS pool, or an LVM thin pool has run out of space, become read-only or failed. Run `zpool status` or `lvs -a` on the node. Reconnect the disks or free up space before you resume any guests.
            runbook_url: docs/runbook.md#pvepoolstopped
        - alert: PveStorageFull
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveStorageFull"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Storage {{ with $labels.node }}{{ . }}{{ end }}{{ with $labels.storage }}{{ if or $labels.node }}/{{ end }}{{ . }}{{ end }}{{ if or $labels.node $labels.storage }} in {{ end }}cluster {{ $labels.cluster }} is nearly full
            description: A storage is more than 90 % full (`thresholds.storageFull`). Delete data that you no longer need, such as old snapshots and backups, or enlarge the storage.
            runbook_url: docs/runbook.md#pvestoragefull
        - alert: PveStorageInactive
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveStorageInactive"})
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: Storage {{ with $labels.node }}{{ . }}{{ end }}{{ with $labels.storage }}{{ if or $labels.node }}/{{ end }}{{ . }}{{ end }}{{ if or $labels.node $labels.storage }} in {{ end }}cluster {{ $labels.cluster }} is not active
            description: An enabled storage is inactive, although its node has been up for at least ten minutes. Run `pvesm status` on the node to see the error.
            runbook_url: docs/runbook.md#pvestorageinactive
        - alert: PveThinPoolMetadataFull
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveThinPoolMetadataFull"})
          labels:
            severity: warning
          annotations:
            summary: Thin pool {{ $labels.pool }} on {{ $labels.node }} is low on metadata space
            description: An LVM thin pool’s metadata usage exceeds `thresholds.thinMetadataFull`. Proxmox shows only the pool’s data usage. Extend the metadata volume with lvextend --poolmetadatasize +1G VG/POOL, or delete snapshots.
            runbook_url: docs/runbook.md#pvethinpoolmetadatafull
        - alert: PveZfsPoolDegraded
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveZfsPoolDegraded"})
          labels:
            severity: critical
          annotations:
            summary: ZFS pool {{ $labels.pool }} on {{ $labels.node }} is degraded
            description: A ZFS pool, or one of its members, is not ONLINE, or a hot spare has taken over from a disk. Run `zpool status` on the node, and reconnect or replace the affected disk.
            runbook_url: docs/runbook.md#pvezfspooldegraded
        - alert: PveZfsErrors
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveZfsErrors"})
          labels:
            severity: warning
          annotations:
            summary: ZFS pool {{ $labels.pool }} on {{ $labels.node }} has errors
            description: A ZFS pool has read, write or checksum errors or damaged data, or its last scrub found errors. Run `zpool status -v` on the node to see which disks and files are affected.
            runbook_url: docs/runbook.md#pvezfserrors
        - alert: PveBackupRunningLong
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveBackupRunningLong"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: A backup on {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is taking too long
            description: A backup task has been running for far longer than usual. Open the task log. If the backup is not making progress, check the backup storage and stop the task.
            runbook_url: docs/runbook.md#pvebackuprunninglong
        - alert: PveBackupFailed
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveBackupFailed"})
          labels:
            severity: warning
          annotations:
            summary: The last backup of {{ with $labels.node }}{{ . }}{{ end }}{{ with $labels.guest }}{{ if or $labels.node }}/{{ end }}{{ . }}{{ end }}{{ if or $labels.node $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} failed
            description: A guest’s last backup to a storage failed, or the last backup job on a node failed. Check the backup task log.
            runbook_url: docs/runbook.md#pvebackupfailed
        - alert: PveGuestNotBackedUp
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveGuestNotBackedUp"})
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} is not backed up"
            description: A guest is not in any enabled backup job, or no job is enabled at all. Templates, guests that a job explicitly excludes, guests that another program backs up regularly and guests tagged `no-alert` are exempt. The alert does not begin for a stopped guest that should not run. Add the guest to a backup job, or tag it no-alert.
            runbook_url: docs/runbook.md#pveguestnotbackedup
        - alert: PveBackupJobOverdue
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveBackupJobOverdue"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Backup job {{ $labels.backup_job }} has not run on {{ $labels.node }}
            description: An enabled backup job has not run on a node at its scheduled time, or has never run. Run the job now under Datacenter > Backup. Then check that the node is powered on at the scheduled time and that pvescheduler is running.
            runbook_url: docs/runbook.md#pvebackupjoboverdue
        - alert: PveBackupOverdue
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveBackupOverdue"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: The backup of {{ with $labels.guest }}{{ . }}{{ end }}{{ if or $labels.guest }} in {{ end }}cluster {{ $labels.cluster }} is overdue
            description: A backup job ran but missed a guest, for example because the guest’s node was off. Back the guest up now, and check the job’s latest task log.
            runbook_url: docs/runbook.md#pvebackupoverdue
        - alert: PveBackupSkipped
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveBackupSkipped"})
          for: 5m
          labels:
            severity: info
          annotations:
            summary: Backup job {{ $labels.backup_job }} was skipped on {{ $labels.node }}
            description: Proxmox skipped a backup because the watchdog had power-cycled, rebooted or shut down the node, or because the node was off on purpose. After a day, or two weeks for a host with `mayBeOff`, the backup is reported as overdue. Run the job now, or enable its "Repeat missed" option so that Proxmox catches up automatically.
            runbook_url: docs/runbook.md#pvebackupskipped
        - alert: PveReplicationFailed
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveReplicationFailed"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Replication job {{ with $labels.exported_job }}{{ . }}{{ end }}{{ if or $labels.exported_job }} in {{ end }}cluster {{ $labels.cluster }} is failing
            description: A replication job failed when it last ran. Check the replication job’s log.
            runbook_url: docs/runbook.md#pvereplicationfailed
        - alert: PveReplicationStale
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveReplicationStale"})
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: Replication job {{ with $labels.exported_job }}{{ . }}{{ end }}{{ if or $labels.exported_job }} in {{ end }}cluster {{ $labels.cluster }} is overdue
            description: The last successful replication was more than three scheduled intervals ago. Run `pvesr status` on the source node.
            runbook_url: docs/runbook.md#pvereplicationstale
        - alert: PveUnwatched
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveUnwatched"})
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: "{{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }} is only partially monitored"
            description: A cluster check has been unable to fetch its data for half an hour. The alert explains what is not being monitored and why. Run `proxmox-watchdog proxmox check`, then inspect the node.
            runbook_url: docs/runbook.md#pveunwatched
        - alert: PvePrivilegeMissing
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PvePrivilegeMissing"})
          for: 5m
          labels:
            severity: info
          annotations:
            summary: The API token for cluster {{ $labels.cluster }} lacks a privilege
            description: The API token for a cluster lacks a privilege that a check needs. The alert includes the command to grant it. Grant the privilege. The checks will then start automatically.
            runbook_url: docs/runbook.md#pveprivilegemissing
        - alert: PveNeverReadable
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PveNeverReadable"})
          for: 30m
          labels:
            severity: info
          annotations:
            summary: Some checks are not available for {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} in {{ end }}cluster {{ $labels.cluster }}
            description: A node has never provided data that a check asks for, such as the SMART status of a RAID volume. This is reported once. If the node should have this data, request it there with pvesh. Otherwise there is nothing to do.
            runbook_url: docs/runbook.md#pveneverreadable
        - alert: PbsDatastoreFull
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsDatastoreFull"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Datastore {{ with $labels.datastore }}{{ . }}{{ end }}{{ if or $labels.datastore }} on {{ end }}Backup Server {{ $labels.server }} is filling up
            description: A datastore is more than 90 % full (`thresholds.datastoreFull`), or will be full within a week. Prune old snapshots and run garbage collection. Note that garbage collection itself needs some free space.
            runbook_url: docs/runbook.md#pbsdatastorefull
        - alert: PbsDatastoreUnavailable
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsDatastoreUnavailable"})
          for: 1h
          labels:
            severity: warning
          annotations:
            summary: Datastore {{ with $labels.datastore }}{{ . }}{{ end }}{{ if or $labels.datastore }} on {{ end }}Backup Server {{ $labels.server }} is not available
            description: A datastore is unavailable. Removable datastores that are unplugged are ignored. Check that the disk is mounted and that the datastore is not in maintenance mode.
            runbook_url: docs/runbook.md#pbsdatastoreunavailable
        - alert: PbsJobFailed
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsJobFailed"})
          labels:
            severity: warning
          annotations:
            summary: Job {{ $labels.server_job }} on {{ $labels.server }} failed
            description: The last run of a verify, sync, prune or garbage collection job failed, or warned of work that it left undone. Check the job’s latest task log on the Backup Server.
            runbook_url: docs/runbook.md#pbsjobfailed
        - alert: PbsJobOverdue
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsJobOverdue"})
          labels:
            severity: warning
          annotations:
            summary: Job {{ $labels.server_job }} on {{ $labels.server }} is overdue
            description: A verify, sync, prune or garbage collection job did not run on schedule or has not finished. Look for a stuck task on the Backup Server, and check that proxmox-backup-proxy is running.
            runbook_url: docs/runbook.md#pbsjoboverdue
        - alert: PbsSnapshotOverdue
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsSnapshotOverdue"})
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: Guest {{ $labels.vmid }} has no recent snapshot on {{ $labels.server }}
            description: A guest that is scheduled to be backed up to a Backup Server has no recent snapshot there. Back the guest up now, and check that no prune or sync job removes its new snapshots.
            runbook_url: docs/runbook.md#pbssnapshotoverdue
        - alert: PbsVerificationFailed
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsVerificationFailed"})
          labels:
            severity: critical
          annotations:
            summary: A backup of guest {{ $labels.vmid }} on {{ $labels.server }} is damaged
            description: A snapshot of an existing guest failed verification and cannot be fully restored. Back the guest up now, then check the datastore’s disks.
            runbook_url: docs/runbook.md#pbsverificationfailed
        - alert: PbsUnwatched
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsUnwatched"})
          for: 30m
          labels:
            severity: warning
          annotations:
            summary: The monitoring of {{ with $labels.node }}{{ . }}{{ end }}{{ if or $labels.node }} on {{ end }}Backup Server {{ $labels.server }} is failing
            description: A Backup Server check has been unable to fetch its data for half an hour. The alert explains what is not being monitored and why. Run `proxmox-watchdog proxmox check` to test the connection and the token.
            runbook_url: docs/runbook.md#pbsunwatched
        - alert: PbsPrivilegeMissing
          expr: max without (alert) (proxmox_watchdog_check_failing{alert="PbsPrivilegeMissing"})
          for: 5m
          labels:
            severity: info
          annotations:
            summary: The API token for Backup Server {{ $labels.server }} lacks a privilege
            description: The API token for a Backup Server lacks a privilege that a check needs. The alert includes the command to grant it. Grant the privilege. The checks will then start automatically.
            runbook_url: docs/runbook.md#pbsprivilegemissing
    - name: proxmox-guests
      rules:
        - alert: PveGuestDown
          expr: |-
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
              unless on (id, name, node)
                label_replace(
                  proxmox_watchdog_cluster_guest_running and on (instance, cluster, guest) proxmox_watchdog_cluster_guest_frozen,
                  "id", "$1", "guest", "(.+)"
                )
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
            summary: "{{ $labels.name }} ({{ $labels.id }}) has had the maintenance tag for 24 hours"
            description: While the tag is set, you will not be alerted if {{ $labels.name }} goes down. Remove the tag when you are done.
            runbook_url: docs/runbook.md#pveguestmaintenancetagstale
        - alert: PveGuestLockStuck
          expr: pve_lock_state{state!="suspended"} == 1
          for: 3h
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.id }} has been locked for three hours"
            description: "{{ $labels.id }} is locked ({{ $labels.state }}). If no task is running on it, the lock is stale."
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
            description: The NUT server for {{ $labels.ups }} rejects the watchdog’s login, so the NUT primary may cut the power while hosts are still shutting down.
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
            summary: UPS {{ $labels.ups }} is on bypass and provides no protection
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
          for: 5m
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
            description: Shutting down would take longer than the battery runtime of the UPS {{ $labels.ups }}.
            runbook_url: docs/runbook.md#upsbudgettoosmall
        - alert: PowerStageBegun
          expr: proxmox_watchdog_power_failure_stage_begun == 1
          labels:
            severity: critical
          annotations:
            summary: Shutdown stage {{ $labels.stage }} of the power failure plan has started
            description: Guests and hosts in shutdown stage {{ $labels.stage }} are being shut down because of a power failure.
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
