# Three watchdogs on different nodes, of which one acts: docs/kubernetes.md and docs/pair.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
bases:
  - ../watchdog-file
resources:
  - disruption-budget.yaml
configMapGenerator:
  - name: watchdog-config
    behavior: replace
    files:
      - config.yaml
patchesStrategicMerge:
  - patch.yaml
