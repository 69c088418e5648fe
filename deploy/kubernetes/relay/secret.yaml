apiVersion: v1
kind: Secret
metadata:
  name: proxmox-watchdog-relay
type: Opaque
stringData:
  # The token that senders such as Alertmanager must present. Generate it with `openssl rand -hex 32`.
  HOOKS_TOKEN: REPLACE-ME
  # A different token, which the relays use to authenticate to each other.
  RELAY_TOKEN: REPLACE-ME
  # The destination for notifications, such as ntfy://ntfy.sh/TOPIC or discord://TOKEN@ID.
  # Make a TOPIC that nobody can guess with: echo watchdog-$(openssl rand -hex 16)
  CHANNEL_URL: REPLACE-ME
