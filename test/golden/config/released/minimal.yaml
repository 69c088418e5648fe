# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# The least that is of use: one host, the outlet that feeds it, and a reference that tells our own trouble from its.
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
