# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# Three nodes on one UPS: guests tagged batch shut down first, then two nodes, and finally the storage node.
# docs/power-management-setup.md explains this setup step by step.

mode: dry-run

# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 192.168.1.1 }

powerDevices:
  - name: strip
    driver: kasa
    address: 192.168.1.233
    username: you@example.org
    password: { env: KASA_PASSWORD }

hosts:
  - { name: pve1, address: 192.168.1.105, cluster: home, power: [{ device: strip, outlet: 0 }] }
  - { name: pve2, address: 192.168.1.106, cluster: home, power: [{ device: strip, outlet: 1 }] }
  - { name: pve3, address: 192.168.1.107, cluster: home, power: [{ device: strip, outlet: 2 }] }

proxmox:
  - cluster: home
    endpoints:
      - { url: "https://192.168.1.105:8006", node: pve1 }
      - { url: "https://192.168.1.106:8006", node: pve2 }
      - { url: "https://192.168.1.107:8006", node: pve3 }
    tls: { ca: /etc/proxmox-watchdog/pve-root-ca.pem }
    token: { id: watchdog@pve!watchdog, secret: { env: PVE_TOKEN } }

ups:
  units:
    - name: rack
      server: 192.168.1.10
      login: { username: watchdog, password: { env: UPS_PASSWORD } }
  hosts:
    - { host: pve1, units: [rack] }
    - { host: pve2, units: [rack], mac: "bc:24:11:00:00:02" }
    - { host: pve3, units: [rack], mac: "bc:24:11:00:00:03" }
  # If the watchdog runs on one of these nodes, that node stays up without its other guests until the battery is low.
  # This is the default only without `stages`.
  stayUp: true
  stages:
    - { name: shed, after: 2m, shed: [batch] }
    - { name: secondaries, after: 5m, chargeBelow: 60, hosts: [pve2, pve3] }
    - { name: last, after: 15m, runtimeBelow: 8m, hosts: [pve1] }
