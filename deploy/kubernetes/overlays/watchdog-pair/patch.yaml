apiVersion: apps/v1
kind: Deployment
metadata:
  name: proxmox-watchdog
spec:
  replicas: 3
  strategy:
    type: RollingUpdate
    # With three nodes there is no room for a fourth pod.
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  template:
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: proxmox-watchdog
      containers:
        - name: watchdog
          volumeMounts:
            - name: etcd
              mountPath: /etc/etcd-client
              readOnly: true
      volumes:
        - name: etcd
          secret:
            secretName: proxmox-watchdog-etcd
