# Configures the Prometheus operator to scrape the watchdog and the relays, and installs the alert rules.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - service-monitors.yaml
  - prometheus-rule.yaml
