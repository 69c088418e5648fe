# Copy this file to /etc/grafana/provisioning/dashboards/. Grafana then loads the dashboards from the path below, and
# reloads them when they change.
apiVersion: 1

providers:
  - name: proxmox-watchdog
    folder: Proxmox
    type: file
    allowUiUpdates: false
    options:
      path: /var/lib/grafana/dashboards/proxmox-watchdog
