export const HOOK_PATH = '/hooks/alertmanager'

/** Names that are only known within a network: nobody puts a server with a redirect to https before these. */
const INSIDE =
  /(?:^[^.]+|\.(?:local|lan|home|internal|intranet|localdomain|home\.arpa|svc|cluster\.local|test|localhost))$/i
const ADDRESS = /^(?:\d+\.\d+\.\d+\.\d+|\[.*\])$/
const BALANCER = /(?:^|[.-])(?:lb|vip|haproxy|proxy|ha|balancer|loadbalancer|ingress|gateway|gw|virtual)\d*(?:[.-]|$)/i

/** An address as it may be shown: without user, path and query, each of which may hold a token. */
export function shownAddress(url: string): string {
  if (!URL.canParse(url)) return 'its address'
  const { protocol, host, pathname } = new URL(url)
  return `${protocol}//${host}${isHook(url) ? pathname : pathname === '/' ? '' : '/...'}`
}

/** Whether it is the hook of a relay, by its path. */
export function isHook(url: string): boolean {
  return URL.canParse(url) && new URL(url).pathname.replace(/\/+$/, '').endsWith(HOOK_PATH)
}

export function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).host : ''
}

/** By its name only: a guess. */
export function looksBalanced(url: string): boolean {
  return URL.canParse(url) && BALANCER.test(new URL(url).hostname)
}

/** Why a POST to it may be answered with a redirect; undefined where nothing suggests that. */
export function redirectSuspicion(url: string): string | undefined {
  const { protocol, hostname, port, pathname } = new URL(url)
  const outside = !ADDRESS.test(hostname) && !INSIDE.test(hostname)
  // What is left of a port that is not the scheme's own.
  if (protocol === 'http:' && port === '443') return 'it says http and names the port of https'
  if (protocol === 'https:' && port === '80') return 'it says https and names the port of http'
  if (protocol === 'http:' && port === '' && outside) return 'it says http, and public servers send that on to https'
  if (pathname === '/') return 'it has no path, and servers send the visitors of their root elsewhere'
  if (pathname.endsWith('/') && isHook(url)) return 'its path ends with a slash that the hook does not have'
  return undefined
}

/** The hook of a relay that was named by its address alone. */
export function hookAddress(relay: string): string {
  if (!URL.canParse(relay)) return relay
  const url = new URL(relay)
  if (url.pathname === '/' || url.pathname === '') url.pathname = HOOK_PATH
  return url.href
}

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
