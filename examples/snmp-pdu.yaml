# yaml-language-server: $schema=./proxmox-watchdog.schema.json
# A server with two power supplies on an APC and an Eaton rack PDU, switched over SNMP. See docs/power-devices.md#rack-pdus.
mode: dry-run

http: { listen: 127.0.0.1 }

references:
  - { name: gateway, address: 10.0.0.1 }

powerDevices:
  - name: pdu-a
    driver: fence
    agent: fence_apc_snmp
    options:
      ip: 10.0.0.201
      snmp_version: 3
      snmp_sec_level: authPriv
      snmp_auth_prot: SHA
      snmp_priv_prot: AES
      username: watchdog
      password: { env: PDU_PASSWORD }
      snmp_priv_passwd: { env: PDU_PRIVACY_PASSWORD }
  - name: pdu-b
    driver: fence
    agent: fence_eaton_snmp
    options:
      ip: 10.0.0.202
      snmp_version: 3
      snmp_sec_level: authNoPriv
      snmp_auth_prot: SHA
      username: watchdog
      password: { env: PDU_PASSWORD }
      # SNMP v1 needs only `ip` and a write community, but sends the community unencrypted:
      # community: { env: PDU_COMMUNITY }

hosts:
  - name: pve1
    address: 10.0.0.101
    probes: [icmp, https]
    # Outlets count from 1.
    power:
      - { device: pdu-a, outlet: 3 }
      - { device: pdu-b, outlet: 3 }
