# Only one of two nodes is an endpoint, so no peer can report on it when it hangs. It is also the only reference.
mode: dry-run
references: [{ name: itself, address: 192.168.1.105, probes: [icmp] }]
powerDevices: [{ name: plug, driver: command, command: [/usr/local/bin/plug] }, { name: other, driver: command, command: [/usr/local/bin/plug] }]
proxmox:
  - cluster: pair
    token: { id: watchdog@pve!watchdog, secret: { env: TOKEN } }
    tls: { ca: /etc/proxmox-watchdog/pve-root-ca.pem }
    endpoints: [{ url: "https://192.168.1.105:8006" }]
  - cluster: alone
    token: { id: watchdog@pve!watchdog, secret: { env: TOKEN } }
    tls: { ca: /etc/proxmox-watchdog/pve-root-ca.pem }
    endpoints: [{ url: "https://192.168.1.108:8006", node: tower }]
hosts:
  - { name: pve1, address: 192.168.1.105, cluster: pair, power: [{ device: plug }] }
  - { name: pve2, address: 192.168.1.106, cluster: pair, power: [{ device: other }] }
  - { name: tower, address: 192.168.1.108, cluster: alone }
