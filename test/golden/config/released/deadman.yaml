# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# The dead man's switch: on a machine elsewhere, which has nothing to do with the cluster that it watches over.
# It expects the heartbeat of the watchdog at home, and Alertmanager's alert `Watchdog`; it pages when one stops.
mode: dry-run
hooks:
  token: { env: HOOKS_TOKEN }
channels:
  - { name: phone, type: ntfy, topic: change-me-to-something-secret }
deadman:
  expect:
    # At home: heartbeats: [{ name: outside, type: watchdog, ... }], see docs/alerting.md.
    - { name: home }
    # In the alertmanager.yml at home: a route for alertname=Watchdog to http://HERE:8000/hooks/alertmanager.
    - { name: alertmanager, alert: [alertname=Watchdog] }
  probe:
    # Public addresses of the site, so that a site that is down as a whole still pages.
    - { name: site, address: home.example.org, probes: [{ https: { port: 443 } }] }
