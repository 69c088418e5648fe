apiVersion: v1
kind: ConfigMap
metadata:
  name: watchdog-config
data:
  # `dry-run` reports what it would switch, `act` switches.
  MODE: dry-run
  # NAME=ADDRESS@OUTLET, with commas between: pve1=192.168.1.105@0,pve2=192.168.1.106@1,nas=192.168.30.10
  HOSTS: REPLACE-ME
  KASA_IP: REPLACE-ME
  CHECK_INTERVAL: "30"
  FAILURE_THRESHOLD: "3"
  BOOT_WAIT_TIME: "600"
  MAX_POWER_CYCLES: "5"
  # Another one also goes into `containerPort` of the Deployment.
  METRICS_PORT: "8000"
