# Deploys two relays that forward alerts from Alertmanager, Proxmox and other sources. See docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - objects
  - secret.yaml
