# Deploys the watchdog with a configuration file, which supports more settings than the environment variables do.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: proxmox-watchdog
resources:
  - ../../watchdog
configMapGenerator:
  - name: watchdog-config
    behavior: replace
    files:
      - config.yaml
patches:
  - path: patch.yaml
