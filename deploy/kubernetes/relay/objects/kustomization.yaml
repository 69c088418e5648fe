# These are all of the relays' resources except the Secret.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - namespace.yaml
  - config.yaml
  - statefulset.yaml
  - services.yaml
  - disruption-budget.yaml
