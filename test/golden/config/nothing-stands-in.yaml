# There is no reference, and no host uses ICMP, so the default gateway is not probed either.
mode: dry-run
powerDevices: [{ name: plug, driver: command, command: [/usr/local/bin/plug] }, { name: other, driver: command, command: [/usr/local/bin/plug] }]
hosts:
  - { name: pve1, address: 192.168.1.105, probes: [{ tcp: { port: 22 } }, { https: { port: 8006 } }], power: [{ device: plug }] }
  - { name: pve2, address: 192.168.1.106, probes: [{ tcp: { port: 22 } }, { https: { port: 8006 } }], power: [{ device: other }] }
