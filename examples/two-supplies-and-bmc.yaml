# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# A server with two power supplies on two strips, with its BMC as a fallback if a strip does not respond.
mode: dry-run

# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 10.0.0.1 }
  - { name: dns, address: 10.0.0.53, probes: [{ tcp: { port: 53 } }] }

powerDevices:
  - name: strip-a
    driver: kasa
    address: 10.0.0.201
    username: me@example.com
    password: { env: KASA_PASSWORD }
  - name: strip-b
    driver: kasa
    address: 10.0.0.202
    username: me@example.com
    password: { env: KASA_PASSWORD }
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
    # Both outlets are turned off and verified before either is turned on again.
    power:
      - { device: strip-a, outlet: 0 }
      - { device: strip-b, outlet: 0 }
    fallback: [{ device: bmc1 }]
    bootGrace: 15m   # POST is slow with this much memory
