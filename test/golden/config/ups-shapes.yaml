hosts: [{ name: pve1, address: 192.168.1.105 }]
ups:
  units:
    - { name: rack, server: 192.168.1.10, upsName: "a b", login: { username: watchdog, password: secret } }
  hosts:
    - { host: pve1, units: [], onBatteryWhen: both, mac: "1:2:3" }
  stages:
    - { name: never, hosts: [pve1] }
  returnCharge: 200
  debounce: 30
