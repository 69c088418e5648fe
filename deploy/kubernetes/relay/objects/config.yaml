# Each relay has its own file, which names the other relay as its peer. relay-1 waits 30 seconds before
# delivering an alert, so that relay-0 can deliver it first.
apiVersion: v1
kind: ConfigMap
metadata:
  name: relay-config
data:
  relay-0.yaml: |
    hooks: { token: { env: HOOKS_TOKEN } }
    relay: { token: { env: RELAY_TOKEN }, peer: "http://relay-1:8000" }
    channels:
      - { name: people, type: url, url: { env: CHANNEL_URL } }
  relay-1.yaml: |
    hooks: { token: { env: HOOKS_TOKEN } }
    relay: { token: { env: RELAY_TOKEN }, peer: "http://relay-0:8000", wait: 30s }
    channels:
      - { name: people, type: url, url: { env: CHANNEL_URL } }
