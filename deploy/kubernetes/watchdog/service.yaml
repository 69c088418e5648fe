apiVersion: v1
kind: Service
metadata:
  name: proxmox-watchdog
  labels:
    app.kubernetes.io/name: proxmox-watchdog
spec:
  # Metrics matter most while the watchdog is not ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: proxmox-watchdog
  ports:
    - name: metrics
      port: 8000
      targetPort: metrics
