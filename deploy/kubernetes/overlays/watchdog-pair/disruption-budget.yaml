apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proxmox-watchdog
spec:
  # Two instances must stay available: the leader, and one follower to confirm that a host is down.
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: proxmox-watchdog
