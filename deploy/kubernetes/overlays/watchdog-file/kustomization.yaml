# The watchdog with a configuration file in place of the keys, for all that these cannot say.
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
