# A UPS may be monitored without any hosts.
http: { listen: 127.0.0.1 }
references:
  - { name: gateway, address: 192.168.1.1 }
ups:
  units:
    - { name: rack, server: 192.168.1.10 }
hosts:
  - { name: pve1, address: 192.168.1.105 }
