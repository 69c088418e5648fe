references: [{ name: gateway, address: 192.168.1.1 }]
hosts:
  - { name: pve1, address: 192.168.1.105 }
  - { name: pve2, address: 192.168.1.106 }
ups:
  units:
    - { name: rack, server: 192.168.1.10 }
    - { name: rack, server: 192.168.1.11 }
  hosts:
    - { host: pve1, units: [rak] }
    - { host: pve3, units: [rack] }
    - { host: pve1, units: [rack] }
  primary: [pve2]
  stages:
    - { name: last, after: 15m, hosts: [pve1] }
    - { name: early, after: 5m, hosts: [pve1, pve3] }
