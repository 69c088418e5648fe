# Three watchdogs on different nodes, of which one acts: docs/kubernetes.md and docs/pair.md.
# Use it from a folder of your own. Applied directly, it replaces your Secret and your configuration with placeholders.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - ../watchdog-file
  - disruption-budget.yaml
configMapGenerator:
  - name: watchdog-config
    behavior: replace
    files:
      - config.yaml
patches:
  - path: patch.yaml
