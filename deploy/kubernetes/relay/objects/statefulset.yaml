# A StatefulSet lets each relay keep its name, its configuration and the volume that holds its undelivered messages.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: relay
  labels:
    app.kubernetes.io/name: proxmox-watchdog-relay
spec:
  serviceName: relays
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: proxmox-watchdog-relay
  template:
    metadata:
      labels:
        app.kubernetes.io/name: proxmox-watchdog-relay
    spec:
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The relays prefer different nodes, but sharing a node is better than not running at all.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: proxmox-watchdog-relay
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: relay
          # Set the registry and the commit tag under `images:` in your own kustomization.
          image: proxmox-watchdog:000000000000
          args: [run, --config, /etc/proxmox-watchdog/$(POD_NAME).yaml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          envFrom:
            - secretRef:
                name: proxmox-watchdog-relay
          ports:
            - name: http
              containerPort: 8000
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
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
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/proxmox-watchdog
              readOnly: true
            - name: state
              mountPath: /var/lib/proxmox-watchdog
      volumes:
        - name: config
          configMap:
            name: relay-config
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
