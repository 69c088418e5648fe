import { buildRelayHookUrl } from './address.ts'

const EXAMPLE_RELAY_URLS = ['http://relay-a.lan:8000', 'http://relay-b.lan:8000'] as const
const RECEIVER_NAME = 'proxmox-watchdog'

/**
 * Returns a YAML snippet for alertmanager.yml. It defines a receiver that posts to both relays, and a route for the
 * always-firing alert. The snippet refers to token files and never contains a token.
 */
export function formatRelayReceiverYaml(
  relays: { readonly a?: string | undefined; readonly b?: string | undefined },
  deadMan: string,
): string {
  const entries = (
    [
      ['a', relays.a ?? EXAMPLE_RELAY_URLS[0]],
      ['b', relays.b ?? EXAMPLE_RELAY_URLS[1]],
    ] as const
  ).map(([letter, relay]) => formatWebhookEntry(buildRelayHookUrl(relay), letter))
  return `route:
  # Keep your existing route settings. Alerts go to the relays unless another route matches them.
  receiver: ${RECEIVER_NAME}
  group_by: [alertname, cluster]
  routes:
    # This heartbeat is sent every minute: it is evaluated every 30s and repeated if it is older than 45s.
    - matchers: [${quoteYamlString(`alertname=${JSON.stringify(deadMan)}`)}]
      receiver: ${RECEIVER_NAME}
      group_wait: 0s
      group_interval: 30s
      repeat_interval: 45s

receivers:
  - name: ${RECEIVER_NAME}
    # List both relays instead of a load balancer, so that Alertmanager tracks delivery to each. The relays agree on
    # which of them notifies you.
    webhook_configs:
${entries.join('')}`
}

function formatWebhookEntry(url: string, letter: string): string {
  return `      - url: ${quoteYamlString(url)}
        send_resolved: true
        max_alerts: 0
        http_config:
          # Following a redirect would turn the POST into an empty GET that counts as delivered.
          follow_redirects: false
          authorization:
            type: Bearer
            # Store this relay's hook token in this file, and make it readable only by Alertmanager.
            credentials_file: /etc/alertmanager/${RECEIVER_NAME}-${letter}.token
`
}

/** Formats the text as a single-quoted YAML string. */
function quoteYamlString(text: string): string {
  return `'${text.replaceAll("'", "''").replaceAll(/[\r\n]+/g, ' ')}'`
}
