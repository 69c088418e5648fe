# Deploys the watchdog. See docs/kubernetes.md for the values to fill in and for the limitations.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - namespace.yaml
  - config.yaml
  - secret.yaml
  - deployment.yaml
  - service.yaml
