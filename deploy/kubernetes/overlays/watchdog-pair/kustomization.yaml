# Deploys three watchdogs on different nodes, of which only the leader acts. See docs/kubernetes.md and docs/pair.md.
# Include this from your own overlay. Applying it directly replaces your Secret and configuration with placeholders.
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
