# Two relays for the alerts of Alertmanager, Proxmox and others: docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - objects
  - secret.yaml
