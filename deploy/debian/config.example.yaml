# This is an example of /etc/proxmox-watchdog/config.yaml. `sudo proxmox-watchdog setup` writes one for your cluster.
# All keys are described in /usr/share/doc/proxmox-watchdog/docs/configuration.md.

# In dry-run mode the watchdog only reports the power cycles that it would run. Change this to `act` once you trust it.
mode: dry-run

# The HTTP server is reachable only from this machine. Use 0.0.0.0 if Prometheus runs elsewhere.
http: { listen: 127.0.0.1 }

# A reference is a device that is always up. The watchdog probes it to verify that its own network works.
references:
  - { name: gateway, address: 192.168.1.1 }

powerDevices:
  - name: strip
    driver: kasa
    address: 192.168.1.205
    username: me@example.com
    # Set KASA_PASSWORD='...' in /etc/proxmox-watchdog/environment, which only root can read.
    password: { env: KASA_PASSWORD }

hosts:
  - name: pve1
    address: 192.168.1.105
    # Outlets are counted from 0.
    power: [{ device: strip, outlet: 0 }]
