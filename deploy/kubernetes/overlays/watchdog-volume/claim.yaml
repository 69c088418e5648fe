apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: watchdog-state
spec:
  # Any node must be able to mount the volume at any time, even while another node still has it mounted.
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
