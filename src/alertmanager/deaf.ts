/** What a webhook posts to that is known to take no notification of Alertmanager, and what to give instead. */
export type Deaf = { readonly what: string; readonly answer: string; readonly remedy: string }

const ITSELF: Deaf = {
  what: "Alertmanager's own API, which takes alerts in",
  answer: 'It answers notifications with 400',
  remedy:
    'Give the address of the service that notifies people. Alertmanager itself is named in prometheus.yml, not here.',
}

const another = (what: string, remedy: string): Deaf => ({
  what,
  answer: 'It does not understand what Alertmanager posts',
  remedy,
})

/**
 * Services that take messages in a form of their own, by host and path. Alertmanager posts one form to every webhook
 * (notify/webhook/webhook.go), and a 4xx is not tried again. A path such as /api/v1/alerts alone is anybody's.
 */
const KNOWN: readonly (readonly [address: RegExp, deaf: Deaf])[] = [
  [/^[^/]*\/(?:.*\/)?api\/v2\/(?:alerts(?:\/groups)?|silences?|status|receivers)\/*$/, ITSELF],
  [/^(?:[^/]*:9093|[^/]*alertmanager[^/]*|[^/]*\/(?:.*\/)?alertmanager)\/(?:.*\/)?api\/v1\/alerts\/*$/i, ITSELF],
  [/^[^/]*:9093\/*(?:-\/(?:healthy|ready|reload)\/*)?$/, ITSELF],
  [
    /^[^/]*:9090\/(?:.*\/)?(?:api\/v1\/.*)?$/,
    another('Prometheus', 'Give the address of the service that notifies people.'),
  ],
  [
    /^(?:\w+\.)?discord(?:app)?\.com\/api\/(?:v\d+\/)?webhooks\//,
    another('a Discord webhook', 'Use `discord_configs`, or post to proxmox-watchdog.'),
  ],
  [/^hooks\.slack(?:-gov)?\.com\/services\//, another('a Slack webhook', 'Use `slack_configs`.')],
  [
    /^[^/]*\.webhook\.office\.com\//,
    another('a Microsoft Teams webhook', 'Use `msteams_configs` (0.26) or `msteamsv2_configs` (0.28).'),
  ],
  [/^api\.telegram\.org\//, another('the Telegram API', 'Use `telegram_configs`.')],
  [/^api\.pushover\.net\//, another('the Pushover API', 'Use `pushover_configs`.')],
]

export function deafAddress(url: string): Deaf | undefined {
  if (!URL.canParse(url)) return undefined
  const { host, pathname } = new URL(url)
  return KNOWN.find(([address]) => address.test(`${host}${pathname}`))?.[1]
}
