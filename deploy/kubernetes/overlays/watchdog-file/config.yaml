# yaml-language-server: $schema=../../../../examples/proxmox-watchdog.schema.json
# Validate this file with `proxmox-watchdog config check --config config.yaml`. See docs/configuration.md for all keys.
mode: dry-run
powerDevices:
  - name: strip
    driver: kasa
    address: ADDRESS
    username: { env: KASA_USERNAME }
    password: { env: KASA_PASSWORD }
hosts:
  - { name: pve1, address: ADDRESS, power: [{ device: strip, outlet: 0 }] }
