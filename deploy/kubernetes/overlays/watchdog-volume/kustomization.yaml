# The watchdog with a state that outlives its pod. Which storage is of use here: docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - ../../watchdog
  - claim.yaml
patches:
  - path: patch.yaml
