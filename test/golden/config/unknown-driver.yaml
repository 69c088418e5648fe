powerDevices:
  - { name: a, driver: kassa, address: 192.168.1.205 }
  - { name: b, driver: zigbee, address: 192.168.1.206 }
  - { name: c, address: 192.168.1.207 }
