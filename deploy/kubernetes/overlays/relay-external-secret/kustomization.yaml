# The relays, with secrets that the External Secrets operator brings.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - ../../relay/objects
  - external-secret.yaml
