apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proxmox-watchdog
spec:
  # A leader and a witness.
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: proxmox-watchdog
