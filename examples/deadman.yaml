# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# The dead man's switch: run this on a machine at another site, independent of the cluster that it monitors.
# It expects a heartbeat from the watchdog at home and Alertmanager's `Watchdog` alert, and notifies you if either stops.
mode: dry-run
hooks:
  token: { env: HOOKS_TOKEN }
channels:
  # Make a topic that nobody can guess with: echo watchdog-$(openssl rand -hex 16)
  - { name: phone, type: ntfy, topic: { env: NTFY_TOPIC } }
deadman:
  expect:
    # The watchdog at home needs heartbeats: [{ name: outside, type: watchdog, ... }]. See docs/alerting.md.
    - { name: home }
    # The alertmanager.yml at home needs a route for alertname=Watchdog to http://HERE:8000/hooks/alertmanager.
    - { name: alertmanager, alert: [alertname=Watchdog] }
  probe:
    # Probe the site's public addresses, so that you are notified even if the whole site is down.
    - { name: site, address: home.example.org, probes: [{ https: { port: 443 } }] }
