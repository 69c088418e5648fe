# Installs the dashboards for a Grafana sidecar that watches the label below, as in the kube-prometheus-stack chart:
#   kubectl apply -n monitoring -k deploy/grafana
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
generatorOptions:
  disableNameSuffixHash: true
  labels:
    grafana_dashboard: '1'
configMapGenerator:
  - name: grafana-proxmox-cluster
    files: [proxmox-cluster.json=dashboards/cluster.json]
  - name: grafana-proxmox-power
    files: [proxmox-power.json=dashboards/power.json]
  - name: grafana-proxmox-ups
    files: [proxmox-ups.json=dashboards/ups.json]
  - name: grafana-proxmox-alerts
    files: [proxmox-alerts.json=dashboards/alerts.json]
