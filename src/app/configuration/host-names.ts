import { isIP } from 'node:net'
import type { ChannelConfiguration, HeartbeatConfiguration } from '../../config/alerting.ts'
import type { Configuration, PowerDeviceConfiguration } from '../../config/configuration.ts'
import { URL_CHANNEL_TYPE } from '../../config/schema/channels.ts'
import { MissingSecretError, type Revealable } from '../../config/secret.ts'
import type { ServerSetting } from '../../ports/settings.ts'
import { parseChannelUrl } from '../alerting/url-notifier.ts'
import { lookUpDriver, REGISTRIES } from '../registry.ts'

/** Lists the DNS names that the watchdog connects to, in lower case. Those of the hosts come first. */
export function listConfiguredNames(configuration: Configuration): readonly string[] {
  const { channels, heartbeats } = configuration.alerting
  const hosts = [
    ...listSiteHosts(configuration),
    ...channels.flatMap(listChannelHosts),
    ...heartbeats.flatMap(listHeartbeatHosts),
  ]
  return [...new Set(hosts.filter((host) => isIP(host) === 0))]
}

/** Lists the names and addresses of the site's own machines, which is everything except channels and heartbeats. */
export function listSiteHosts(configuration: Configuration): readonly string[] {
  const { hosts, references, powerDevices, proxmox, pbs, ups, pair, alerting } = configuration
  return [
    ...[...hosts, ...references].map(({ address }) => address.toLowerCase()),
    ...powerDevices.flatMap(listDeviceHosts),
    ...extractHosts([
      ...[...proxmox.flatMap(({ endpoints }) => endpoints), ...pbs].map(({ url }) => url),
      ...(ups?.units ?? []).map(({ server }) => server),
      ...(pair?.endpoints ?? []),
      alerting.relay?.peer,
    ]),
  ]
}

/** The part of a short URL that looks like a host may be a key, so only the driver's parsed settings are read. */
function parseChannel({ type, settings }: ChannelConfiguration) {
  if (type !== URL_CHANNEL_TYPE) return { driver: lookUpDriver(REGISTRIES.channels, type), settings }
  const parsed = parseChannelUrl((settings as { url: Revealable }).url)
  return parsed.ok ? parsed : undefined
}

export function listChannelHosts(channel: ChannelConfiguration): readonly string[] {
  const parsed = parseChannel(channel)
  return parsed === undefined ? [] : extractHosts(parsed.driver.listServers(parsed.settings))
}

/** Lists the hosts of a channel that a guest may learn. That of a plain webhook is left out, because it may contain a token. */
export function listChannelServices(channel: ChannelConfiguration): readonly string[] {
  return parseChannel(channel)?.driver.type === 'webhook' ? [] : listChannelHosts(channel)
}

export function listHeartbeatHosts({ type, settings }: HeartbeatConfiguration): readonly string[] {
  return extractHosts(lookUpDriver(REGISTRIES.heartbeats, type).listServers(settings))
}

export function listDeviceHosts({ driver, settings }: PowerDeviceConfiguration): readonly string[] {
  return extractHosts(lookUpDriver(REGISTRIES.drivers, driver).listServers(settings))
}

/** Returns the host names and IP addresses in these settings, in lower case. */
export function extractHosts(servers: readonly ServerSetting[]): readonly string[] {
  const texts = servers.map((server = '') => (typeof server === 'string' ? server : revealWebUrl(server)))
  return [...new Set(texts.flatMap(parseHost))]
}

/** Returns an empty string for a secret that is not an http or https URL, such as a token that was pasted in its place. */
function revealWebUrl(secret: Revealable): string {
  try {
    const text = secret.reveal().trim()
    return /^https?:\/\//i.test(text) ? text : ''
  } catch (error) {
    if (!(error instanceof MissingSecretError)) throw error
    return ''
  }
}

/** Extracts the host from text such as `https://10.0.0.1:8006/x`, `10.0.0.1:9999` or `strip.lan`. */
function parseHost(text: string): string[] {
  const url = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? URL.parse(text) : URL.parse(`any://${bracketIpv6(text)}`)
  const host = url?.hostname.replace(/^\[|\]$/g, '').toLowerCase() ?? ''
  return /^[a-z0-9][a-z0-9.:_-]*$/.test(host) ? [host] : []
}

function bracketIpv6(text: string): string {
  return isIP(text) === 6 ? `[${text}]` : text
}
