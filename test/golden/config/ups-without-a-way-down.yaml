# The nodes have no API, no SSH and no outlet.
http: { listen: 127.0.0.1 }
references:
  - { name: gateway, address: 192.168.1.1 }
ups:
  units:
    - { name: rack, server: 192.168.1.10 }
  hosts:
    - { host: pve1, units: [rack] }
    - { host: nas, units: [rack] }
hosts:
  - { name: pve1, address: 192.168.1.105 }
  - { name: nas, address: 192.168.1.107 }
