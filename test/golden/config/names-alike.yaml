# These values are accepted, but are probably mistakes.
http: { listen: 127.0.0.1 }
references:
  - { name: gateway, address: 192.168.1.1 }
hosts:
  - { name: pve1, address: 192.168.1.105 }
  - { name: PVE1, address: 192.168.1.1O6 }
