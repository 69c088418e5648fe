# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# Three Proxmox nodes on one strip, with the API of every node monitored, two channels and one heartbeat.
mode: dry-run

# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 192.168.1.1 }

powerDevices:
  - name: strip
    driver: kasa
    address: 192.168.1.205
    username: me@example.com
    password: { file: /etc/proxmox-watchdog/kasa-password }

# `proxmox-watchdog proxmox role` prints the commands that create the token; `proxmox check` lists missing privileges.
proxmox:
  - cluster: home
    token: { id: "watchdog@pve!watchdog", secret: { file: /etc/proxmox-watchdog/pve-token } }
    tls: { ca: /etc/proxmox-watchdog/pve-root-ca.pem }
    endpoints:
      - { node: pve1, url: "https://192.168.1.105:8006" }
      - { node: pve2, url: "https://192.168.1.106:8006" }
      - { node: pve3, url: "https://192.168.1.107:8006" }
# Start guests that should have started when their node booted but did not.
guests: { startMissed: true }
# Receive the last kernel messages before a crash. docs/reboots.md explains how to set up the nodes.
netconsole: { port: 6666 }

channels:
  - { name: chat, type: discord, webhook: { file: /etc/proxmox-watchdog/discord-webhook } }
  - name: mail
    type: email
    host: mail.example.org
    from: watchdog@example.org
    to: [me@example.org]
    user: watchdog@example.org
    password: { file: /etc/proxmox-watchdog/mail-password }
heartbeats:
  - { name: outside, type: healthchecks, url: { file: /etc/proxmox-watchdog/healthchecks-url } }

hosts:
  - { name: pve1, address: 192.168.1.105, cluster: home, probes: [icmp, { https: { port: 8006 } }], power: [{ device: strip, outlet: 0 }] }
  - { name: pve2, address: 192.168.1.106, cluster: home, probes: [icmp, { https: { port: 8006 } }], power: [{ device: strip, outlet: 1 }] }
  - { name: pve3, address: 192.168.1.107, cluster: home, probes: [icmp, { https: { port: 8006 } }], power: [{ device: strip, outlet: 2 }] }
