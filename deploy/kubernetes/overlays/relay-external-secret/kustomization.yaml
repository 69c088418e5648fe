# Deploys the relays with secrets from the External Secrets operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - ../../relay/objects
  - external-secret.yaml
