# These values are corrected automatically and shown in their normal form.
mode: Dry-Run
rounds: { interval: 1 minute, failureThreshold: "4" }
recovery: { offHold: 10 minutes, bootGrace: 1 hour 30 min, heldAlertAfter: 90 Sec. }
references:
  - { name: “gateway”, address: ' 192.168.1.1 ' }
powerDevices:
  - { name: strip, driver: Kasa, address: 192.168.1.205, outlets: [{ outlet: 4, protected: yes }] }
hosts:
  - { name: pve1, address: 192.168.1.105, probes: [ICMP, HTTPS], runsHere: No, power: [{ device: strip, outlet: 0 }] }
