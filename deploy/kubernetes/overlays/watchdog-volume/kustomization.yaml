# Deploys the watchdog with persistent state. See docs/kubernetes.md for suitable storage.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - ../../watchdog
  - claim.yaml
patches:
  - path: patch.yaml
