# The credentials of the TP-Link account for the power strip.
apiVersion: v1
kind: Secret
metadata:
  name: proxmox-watchdog-kasa
type: Opaque
stringData:
  KASA_USERNAME: REPLACE-ME
  KASA_PASSWORD: REPLACE-ME
