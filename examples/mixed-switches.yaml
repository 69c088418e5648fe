# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# Four hosts on four kinds of power device. docs/power-devices.md explains each.
mode: dry-run

# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 192.168.1.1 }

powerDevices:
  - name: shelly
    driver: shelly
    address: 192.168.1.206
    password: { env: SHELLY_PASSWORD }
    digestOnly: true # Gen 2 and later; remove it for Gen 1
  - name: tasmota
    driver: tasmota
    address: 192.168.1.207
  # Neither Home Assistant nor upsd may run on a host that it switches.
  - name: pve3-plug
    driver: home-assistant
    url: https://ha.example.org:8123
    token: { env: HOME_ASSISTANT_TOKEN }
    entity: switch.pve3
    powerSensor: sensor.pve3_power
  - name: pdu
    driver: nut
    server: 127.0.0.1
    upsName: pdu
    username: watchdog
    password: { env: NUT_PASSWORD }

hosts:
  - name: pve1
    address: 192.168.1.105
    power: [{ device: shelly, outlet: 0 }]    # Shelly counts from 0
  - name: pve2
    address: 192.168.1.106
    power: [{ device: tasmota, outlet: 1 }]   # Tasmota and NUT count from 1
  - name: pve3
    address: 192.168.1.107
    power: [{ device: pve3-plug }]
  - name: pve4
    address: 192.168.1.108
    power: [{ device: pdu, outlet: 4 }]
    # This host stays off when its power returns.
    wakeOnLan: { mac: "bc:24:11:00:00:04", broadcast: 192.168.1.255 }
