apiVersion: v1
kind: ConfigMap
metadata:
  name: watchdog-config
data:
  # `dry-run` only reports what the watchdog would do; `act` lets it switch power.
  MODE: dry-run
  # Update windows, quiet hours and the report use UTC unless you set a time zone.
  # TZ: Europe/Berlin
  # A comma-separated list of NAME=ADDRESS@OUTLET, such as pve1=192.168.1.105@0,pve2=192.168.1.106@1
  HOSTS: REPLACE-ME
  KASA_IP: REPLACE-ME
  # If the Kubernetes nodes are VMs, no host is power-cycled until you set one of these. See docs/kubernetes.md.
  # RUNS_IN: none
  # ACCEPT_SELF_CUT: "true"
  CHECK_INTERVAL: "30"
  FAILURE_THRESHOLD: "3"
  BOOT_WAIT_TIME: "600"
  MAX_POWER_CYCLES: "5"
  # `everybody` shows the page and the API without a login, and `login` closes the metrics too. See docs/access.md.
  # HTTP_READ: local
  # If you change this port, also change `containerPort` in the Deployment.
  METRICS_PORT: "8000"
