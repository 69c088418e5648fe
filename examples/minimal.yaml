# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# The smallest useful setup: one host, its outlet, and a reference that distinguishes a network fault from a dead host.
# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 192.168.1.1 }

powerDevices:
  - name: strip
    driver: kasa
    address: 192.168.1.205
    username: me@example.com
    password: { env: KASA_PASSWORD }

hosts:
  - name: pve1
    address: 192.168.1.105
    power: [{ device: strip, outlet: 0 }]
