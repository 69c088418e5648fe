# Scrapes a watchdog on this machine and loads the rules beside this file. See docs/prometheus-setup.md.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

# The files are listed by name, because a pattern would also match their tests.
rule_files:
  - rules.yml
  - rules-proxmox.yml
  - rules-power.yml

# Uncomment this to send the alerts to an Alertmanager.
# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: ['127.0.0.1:9093']

# The rules and the dashboards depend on the names of both jobs.
scrape_configs:
  - job_name: proxmox-watchdog
    static_configs:
      - targets: ['127.0.0.1:8000'] # the address of the watchdog

  # Remove this job if the watchdog's configuration has no `proxmox` section.
  - job_name: pve
    metrics_path: /pve
    static_configs:
      - targets: [default] # the name of each cluster in the watchdog's configuration
    relabel_configs:
      - source_labels: [__address__]
        target_label: __param_target
      - source_labels: [__param_target]
        target_label: instance
      - target_label: __address__
        replacement: 127.0.0.1:8000 # the address of the watchdog
