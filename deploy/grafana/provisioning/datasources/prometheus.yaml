# Copy this file to /etc/grafana/provisioning/datasources/, unless Grafana already has your Prometheus as a data source.
apiVersion: 1

datasources:
  - name: Prometheus
    type: prometheus
    access: proxy
    url: http://localhost:9090
    jsonData:
      # This must match the scrape interval in prometheus.yml. Rates are computed over at least four intervals.
      timeInterval: 30s
