apiVersion: apps/v1
kind: Deployment
metadata:
  name: proxmox-watchdog
  labels:
    app.kubernetes.io/name: proxmox-watchdog
spec:
  # More only with `pair:` (overlays/watchdog-pair): else each would cut power by itself.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: proxmox-watchdog
  template:
    metadata:
      labels:
        app.kubernetes.io/name: proxmox-watchdog
    spec:
      # It has to reach hosts and strip when the network of the cluster is gone, and its DNS with it.
      hostNetwork: true
      dnsPolicy: Default
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      # What it turned off it turns on before it ends.
      terminationGracePeriodSeconds: 180
      # Its node may be a guest of the host that died: then it comes up elsewhere at once, not after five minutes.
      tolerations:
        - key: node.kubernetes.io/unreachable
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 10
        - key: node.kubernetes.io/not-ready
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: watchdog
          # `images:` of your own folder says where it is, and from which commit.
          image: proxmox-watchdog:000000000000
          envFrom:
            - configMapRef:
                name: watchdog-config
            - secretRef:
                name: proxmox-watchdog-kasa
          ports:
            - name: metrics
              containerPort: 8000
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
          # By its own socket: a port that another program of the node has is no reason to restart it.
          livenessProbe:
            exec:
              command: [proxmox-watchdog, health, --answers]
            initialDelaySeconds: 60
            periodSeconds: 60
            timeoutSeconds: 30
            failureThreshold: 3
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 384Mi
          securityContext:
            readOnlyRootFilesystem: true
            # fping gets its right to send echoes from its file; nothing else can get any.
            allowPrivilegeEscalation: true
            capabilities:
              drop: [ALL]
              add: [NET_RAW]
          volumeMounts:
            - name: state
              mountPath: /var/lib/proxmox-watchdog
      volumes:
        # Ends with the pod; overlays/watchdog-volume keeps it.
        - name: state
          emptyDir: {}
