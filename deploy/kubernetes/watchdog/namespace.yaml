apiVersion: v1
kind: Namespace
metadata:
  name: proxmox-watchdog
  labels:
    # The Pod Security Standards allow the host network only at the privileged level.
    pod-security.kubernetes.io/enforce: privileged
