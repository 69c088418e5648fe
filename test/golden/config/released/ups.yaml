# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# Three nodes on one UPS: batch guests go first, then two nodes, and the one with the storage last.
# docs/power-management-setup.md goes through it step by step.

mode: dry-run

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
  stages:
    - { name: shed, after: 2m, shed: [batch] }
    - { name: secondaries, after: 5m, chargeBelow: 60, hosts: [pve2, pve3] }
    - { name: last, after: 15m, runtimeBelow: 8m, hosts: [pve1] }
