# This file uses every section that the instances of a pair compare, and leaves most settings at their defaults.
pair: { endpoints: ["https://192.0.2.1:2379"] }
powerDevices:
  - { name: strip, driver: kasa, address: 192.0.2.9, username: me@example.org, password: { env: SECRET } }
  - { name: plug, driver: tasmota, address: 192.0.2.10 }
hosts:
  - { name: pve1, address: 192.0.2.1, cluster: home, power: [{ device: strip, outlet: 0 }] }
  - { name: pve2, address: 192.0.2.2, cluster: home, probes: [icmp, { https: { port: 8006 } }, { tcp: { port: 22 } }] }
  - { name: nas, address: 192.0.2.3, wakeOnLan: { mac: "bc:24:11:00:00:03" } }
proxmox:
  - cluster: home
    endpoints: [{ url: "https://192.0.2.1:8006", node: pve1 }]
    token: { id: watchdog@pve!watchdog, secret: { env: SECRET } }
    ssh: { keyFile: /etc/proxmox-watchdog/key }
pbs:
  - { url: "https://192.0.2.4:8007", token: { id: watchdog@pbs!watchdog, secret: { env: SECRET } } }
ups:
  units: [{ name: rack, server: 192.0.2.8 }]
  hosts:
    - { host: pve1, units: [rack] }
    - { host: pve2, units: [rack], startBy: [firmware, wake] }
    - { host: nas, units: [rack], ssh: { keyFile: /etc/proxmox-watchdog/key } }
nodes: {}
updates: {}
report: {}
images: { paths: [/srv/compose] }
channels:
  - { name: phone, type: ntfy, topic: alerts }
  - { name: chat, type: discord, webhook: { env: SECRET } }
  - { name: mail, type: email, host: mail.example.org, from: watchdog@example.org, to: [me@example.org] }
