export const ALERTMANAGER_HOOK_PATH = '/hooks/alertmanager'

/** Matches host names on private networks, where servers rarely redirect to HTTPS. */
const PRIVATE_HOST_PATTERN =
  /(?:^[^.]+|\.(?:local|lan|home|internal|intranet|localdomain|home\.arpa|svc|cluster\.local|test|localhost))$/i
const IP_ADDRESS_PATTERN = /^(?:\d+\.\d+\.\d+\.\d+|\[.*\])$/
const LOAD_BALANCER_PATTERN =
  /(?:^|[.-])(?:lb|vip|haproxy|proxy|ha|balancer|loadbalancer|ingress|gateway|gw|virtual)\d*(?:[.-]|$)/i

/** Returns a URL that is safe to print. The user, path and query are removed because they may contain a token. */
export function redactUrl(url: string): string {
  if (!URL.canParse(url)) return 'its address'
  const { protocol, host, pathname } = new URL(url)
  return `${protocol}//${host}${isRelayHookUrl(url) ? pathname : pathname === '/' ? '' : '/...'}`
}

/** Reports whether the URL has the path of a relay's Alertmanager hook. */
export function isRelayHookUrl(url: string): boolean {
  return URL.canParse(url) && new URL(url).pathname.replace(/\/+$/, '').endsWith(ALERTMANAGER_HOOK_PATH)
}

export function getUrlHost(url: string): string {
  return URL.canParse(url) ? new URL(url).host : ''
}

/** Guesses from the host name whether the URL points to a load balancer. */
export function looksLikeLoadBalancer(url: string): boolean {
  return URL.canParse(url) && LOAD_BALANCER_PATTERN.test(new URL(url).hostname)
}

/** Returns why a POST to the URL is likely to be redirected, or undefined if nothing suggests a redirect. */
export function likelyRedirectReason(url: string): string | undefined {
  const { protocol, hostname, port, pathname } = new URL(url)
  const isPublicHost = !IP_ADDRESS_PATTERN.test(hostname) && !PRIVATE_HOST_PATTERN.test(hostname)
  // The URL class sets `port` to an empty string if the URL uses the default port of its scheme.
  if (protocol === 'http:' && port === '443') return 'it uses http with the https port'
  if (protocol === 'https:' && port === '80') return 'it uses https with the http port'
  if (protocol === 'http:' && port === '' && isPublicHost)
    return 'it uses http, which public servers usually redirect to https'
  if (pathname === '/') return 'it has no path, and servers often redirect requests for /'
  if (pathname.endsWith('/') && isRelayHookUrl(url))
    return 'it ends with a slash, but the relay’s webhook path does not'
  return undefined
}

/** Appends the hook path to a relay URL that has no path. */
export function buildRelayHookUrl(relay: string): string {
  if (!URL.canParse(relay)) return relay
  const url = new URL(relay)
  if (url.pathname === '/' || url.pathname === '') url.pathname = ALERTMANAGER_HOOK_PATH
  return url.href
}

/** A service that is known to reject Alertmanager webhooks, with advice on what to configure instead. */
export type IncompatibleService = { readonly description: string; readonly reason: string; readonly remedy: string }

const ALERTMANAGER_API_SERVICE: IncompatibleService = {
  description: "Alertmanager's own alerts API",
  reason: 'That API rejects notifications with HTTP 400',
  remedy:
    'Use the URL of the service that delivers the notifications. Alertmanager’s own address belongs in prometheus.yml.',
}

const createIncompatibleService = (description: string, remedy: string): IncompatibleService => ({
  description,
  reason: 'That service does not accept Alertmanager’s payload format',
  remedy,
})

/**
 * Services that cannot receive Alertmanager webhooks because they expect their own payload format. Alertmanager posts
 * the same format to every webhook (notify/webhook/webhook.go) and does not retry after a 4xx.
 *
 * The patterns match both host and path, because a path such as /api/v1/alerts alone is too generic to identify a
 * service.
 */
const INCOMPATIBLE_SERVICES: readonly (readonly [address: RegExp, service: IncompatibleService])[] = [
  [/^[^/]*\/(?:.*\/)?api\/v2\/(?:alerts(?:\/groups)?|silences?|status|receivers)\/*$/, ALERTMANAGER_API_SERVICE],
  [
    /^(?:[^/]*:9093|[^/]*alertmanager[^/]*|[^/]*\/(?:.*\/)?alertmanager)\/(?:.*\/)?api\/v1\/alerts\/*$/i,
    ALERTMANAGER_API_SERVICE,
  ],
  [/^[^/]*:9093\/*(?:-\/(?:healthy|ready|reload)\/*)?$/, ALERTMANAGER_API_SERVICE],
  [
    /^[^/]*:9090\/(?:.*\/)?(?:api\/v1\/.*)?$/,
    createIncompatibleService('Prometheus', 'Use the URL of the service that delivers the notifications.'),
  ],
  [
    /^(?:\w+\.)?discord(?:app)?\.com\/api\/(?:v\d+\/)?webhooks\//,
    createIncompatibleService(
      'a Discord webhook',
      'Use `discord_configs`, or send the alerts to proxmox-watchdog instead.',
    ),
  ],
  [/^hooks\.slack(?:-gov)?\.com\/services\//, createIncompatibleService('a Slack webhook', 'Use `slack_configs`.')],
  [
    /^[^/]*\.webhook\.office\.com\//,
    createIncompatibleService(
      'a Microsoft Teams webhook',
      'Use `msteams_configs` (0.26) or `msteamsv2_configs` (0.28).',
    ),
  ],
  [/^api\.telegram\.org\//, createIncompatibleService('the Telegram API', 'Use `telegram_configs`.')],
  [/^api\.pushover\.net\//, createIncompatibleService('the Pushover API', 'Use `pushover_configs`.')],
]

export function findIncompatibleService(url: string): IncompatibleService | undefined {
  if (!URL.canParse(url)) return undefined
  const { host, pathname } = new URL(url)
  return INCOMPATIBLE_SERVICES.find(([address]) => address.test(`${host}${pathname}`))?.[1]
}
