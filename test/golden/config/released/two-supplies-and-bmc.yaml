# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# A server with two power supplies on two strips, and its BMC as fallback where a strip does not answer.
mode: dry-run

references:
  - { name: gateway, address: 10.0.0.1 }
  - { name: dns, address: 10.0.0.53, probes: [{ tcp: { port: 53 } }] }

powerDevices:
  - name: strip-a
    driver: kasa
    address: 10.0.0.201
    username: me@example.com
    password: { file: /etc/proxmox-watchdog/kasa-password }
  - name: strip-b
    driver: kasa
    address: 10.0.0.202
    username: me@example.com
    password: { file: /etc/proxmox-watchdog/kasa-password }
  - name: bmc1
    driver: fence
    agent: fence_ipmilan
    options:
      ip: 10.0.0.151
      lanplus: true
      username: watchdog
      password: { file: /etc/proxmox-watchdog/bmc-password }

hosts:
  - name: pve1
    address: 10.0.0.101
    probes:
      - icmp
      - https: { port: 8006 }
      - tcp: { port: 22, banner: SSH-2.0- }
    # Both together: off, verified, then both on again.
    power:
      - { device: strip-a, outlet: 0 }
      - { device: strip-b, outlet: 0 }
    fallback: [{ device: bmc1 }]
    bootGrace: 15m   # much memory, slow POST
