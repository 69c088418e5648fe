# Each error suggests the correct line.
http: { listen: "http://192.168.1.50:8000" }
references:
  - { name: gateway, address: 192.168.1.1, probes: { type: tcp, port: 53 } }
powerDevices:
  - { name: strip, driver: kasa, address: 192.168.1.205:9999 }
ups: { returnCharge: 20%, poll: 2 }
hosts:
  - { name: büro-knoten, address: 192.168.1.101/24, power: strip/0 }
  - { name: Keller (links), address: https://192.168.1.102:8006/, power: { device: strip, outlet: 1 } }
  - { name: pve3, address: 192.168.1.103:22, power: [strip/2] }
  - { name: pve4, address: 192.168.1.0/24, probes: [{ type: tcp, port: 22 }, { tcp: 25 }, "tcp:80", ssh] }
  - { name: 5, address: "192.168.001.105", runsHere: 1 }
  - pve6
