apiVersion: apps/v1
kind: Deployment
metadata:
  name: proxmox-watchdog
  labels:
    app.kubernetes.io/name: proxmox-watchdog
spec:
  # More replicas require `pair:` (overlays/watchdog-pair). Otherwise each of them would cut power independently.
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
      # The watchdog must reach the hosts and the power strip even if the cluster's network and DNS are down.
      hostNetwork: true
      dnsPolicy: Default
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The watchdog needs time to turn on any outlets that it has turned off.
      terminationGracePeriodSeconds: 180
      # The pod's node may be a guest of the failed host, so the pod is rescheduled quickly instead of after five
      # minutes.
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
          # Set the registry and the commit tag under `images:` in your own kustomization.
          image: proxmox-watchdog:000000000000
          env:
            # With a Proxmox login, this address identifies the VM that the pod runs in, also without `hostNetwork`.
            - name: NODE_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
          # The pod runs in UTC unless this ConfigMap sets TZ.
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
          # This probe uses the control socket, so that a port conflict on the node does not cause restarts.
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
            # fping needs its file capability to send ICMP echo requests. NET_RAW is the only capability that can be
            # gained.
            allowPrivilegeEscalation: true
            capabilities:
              drop: [ALL]
              add: [NET_RAW]
          volumeMounts:
            - name: state
              mountPath: /var/lib/proxmox-watchdog
            - name: tmp
              mountPath: /tmp
      volumes:
        # The state is lost when the pod is deleted. Use overlays/watchdog-volume to keep it.
        - name: state
          emptyDir: {}
        # Image checks clone Git repositories here.
        - name: tmp
          emptyDir: {}
