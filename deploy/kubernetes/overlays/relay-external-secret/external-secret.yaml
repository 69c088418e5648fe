apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: proxmox-watchdog-relay
spec:
  refreshInterval: 1h
  secretStoreRef:
    kind: ClusterSecretStore
    name: replace-me
  target:
    name: proxmox-watchdog-relay
  # The entry in the secret store must have the fields HOOKS_TOKEN, RELAY_TOKEN and CHANNEL_URL.
  dataFrom:
    - extract:
        key: proxmox-watchdog-relay
