# Each error suggests the correct line.
rounds: { interval: 1,5m }
recovery: { offHold: PT10M, bootGrace: 10M }
powerDevices:
  - { name: strip, driver: kasa, address: 192.168.1.205 }
hosts:
  - pve1: 192.168.1.101
  - { name: pve2, address: "192,168,1,102", power: "strip/0, strip/1" }
  - { name: pve3, address: <192.168.1.103>, power: { strip: 2 } }
  - { name: pve4, address: [192.168.1.104], power: 3 }
