# An example for /etc/proxmox-watchdog/config.yaml. `proxmox-watchdog init ADDRESS-OF-THE-STRIP` writes one with the
# outlets of yours. All keys: /usr/share/doc/proxmox-watchdog/docs/configuration.md

# Nothing is switched: it reports each power cycle that it would have made. `act` once you trust it.
mode: dry-run

# Reachable from this machine only; use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

# Something that always answers: it shows that the watchdog's own network works.
references:
  - { name: gateway, address: 192.168.1.1 }

powerDevices:
  - name: strip
    driver: kasa
    address: 192.168.1.205
    username: me@example.com
    # In /etc/proxmox-watchdog/environment, which only root reads: KASA_PASSWORD='...'
    password: { env: KASA_PASSWORD }

hosts:
  - name: pve1
    address: 192.168.1.105
    # Outlets are counted from 0.
    power: [{ device: strip, outlet: 0 }]
