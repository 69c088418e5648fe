# yaml-language-server: $schema=../../../../examples/proxmox-watchdog.schema.json
# Validate this file with `proxmox-watchdog config check --config config.yaml`. See docs/configuration.md for all keys.
mode: dry-run
pair:
  endpoints: ["https://ADDRESS:2379", "https://ADDRESS:2379", "https://ADDRESS:2379"]
  tls:
    caFile: /etc/etcd-client/ca.crt
    certificateFile: /etc/etcd-client/tls.crt
    keyFile: /etc/etcd-client/tls.key
powerDevices:
  - name: strip
    driver: kasa
    address: ADDRESS
    username: { env: KASA_USERNAME }
    password: { env: KASA_PASSWORD }
hosts:
  - { name: pve1, address: ADDRESS, power: [{ device: strip, outlet: 0 }] }
