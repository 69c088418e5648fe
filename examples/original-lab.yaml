# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# A home lab with four Proxmox nodes and a NAS on a six-outlet Kasa HS300.
mode: dry-run   # check what it would do first, then change this to act

rounds:
  interval: 30s
  failureThreshold: 3

recovery:
  offHold: 10m
  bootGrace: 10m
  maxCyclesPerOutage: 5

# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 192.168.1.1, probes: [icmp] }

powerDevices:
  - name: strip
    driver: kasa
    address: 192.168.1.205
    username: me@example.com
    password: { env: KASA_PASSWORD }
    outlets:
      - { outlet: 0, label: pve1 }
      - { outlet: 1, label: pve2 }
      - { outlet: 2, label: pve3 }
      - { outlet: 3, label: unused }
      # The NAS serves all nodes, so it can only be switched manually, with --protected.
      - { outlet: 4, label: NAS, protected: true, maxWatts: 150 }
      - { outlet: 5, label: pve4 }

hosts:
  - name: pve1
    address: 192.168.1.105
    cluster: home
    power: [{ device: strip, outlet: 0 }]
  - name: pve2
    address: 192.168.1.106
    cluster: home
    power: [{ device: strip, outlet: 1 }]
  - name: pve3
    address: 192.168.1.107
    cluster: home
    power: [{ device: strip, outlet: 2 }]
  - name: pve4
    address: 192.168.1.108
    cluster: home
    power: [{ device: strip, outlet: 5 }]

  # A host without `power` is monitored but never power-cycled.
  - name: nas
    address: 192.168.30.10
    cluster: storage
    probes: [icmp]
