apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proxmox-watchdog
spec:
  # The leader and one witness must stay available.
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: proxmox-watchdog
