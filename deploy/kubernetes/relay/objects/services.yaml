# Each relay has its own Service, because Alertmanager and Proxmox must send every alert to both, without load
# balancing.
apiVersion: v1
kind: Service
metadata:
  name: relay-0
spec:
  # A relay accepts alerts before it is ready.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: relay-0
  ports:
    - name: http
      port: 8000
      targetPort: http
---
apiVersion: v1
kind: Service
metadata:
  name: relay-1
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: relay-1
  ports:
    - name: http
      port: 8000
      targetPort: http
---
# Prometheus scrapes both relays through this Service.
apiVersion: v1
kind: Service
metadata:
  name: relays
  labels:
    app.kubernetes.io/name: proxmox-watchdog-relay
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: proxmox-watchdog-relay
  ports:
    - name: metrics
      port: 8000
      targetPort: http
