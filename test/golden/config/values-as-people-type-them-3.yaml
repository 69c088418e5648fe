# Each error suggests the correct line.
http: { listen: ":8000" }
powerDevices:
  - { name: strip, driver: kasa, address: 192.168.1.205, outlets: [4] }
proxmox:
  - cluster: default
    endpoints: [192.168.1.105]
    token: { id: watchdog@pve!watchdog, secret: { env: PVE_TOKEN } }
ups:
  units: [{ name: rack, server: "192.168.1.10:3493" }]
  hosts: [pve1]
hosts:
  - { name: pve1, address: 192.168.1.105, probes: "icmp, https" }
