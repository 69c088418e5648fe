import type { Application, ApplicationEndpoint } from '../../state/features/applications.ts'

type WebPort = readonly [port: number, protocol: 'http' | 'https', name?: string, path?: string]

/**
 * The default web ports of common applications, with the protocol that is tried first. A port that many of them use
 * has no name, and the path is `/` unless that asks for a password.
 * 7777 is left out, because a web request is reported to crash Terraria (ryansheehan/terraria#195).
 */
const WEB_PORTS: readonly WebPort[] = [
  [80, 'http'],
  [81, 'http', 'Nginx Proxy Manager'],
  [443, 'https'],
  [1880, 'http', 'Node-RED'],
  [2283, 'http', 'Immich'],
  [2342, 'http', 'PhotoPrism'],
  [3000, 'http'],
  [3001, 'http'],
  [4533, 'http', 'Navidrome'],
  [5000, 'http'],
  [5001, 'http'],
  [5006, 'https'],
  [5055, 'http', 'Seerr'],
  [5380, 'http', 'Technitium'],
  [5678, 'http', 'n8n'],
  [6052, 'http', 'ESPHome'],
  [6767, 'http', 'Bazarr'],
  [7575, 'http', 'Homarr'],
  [7878, 'http', 'Radarr'],
  [8000, 'http'],
  [8007, 'https', 'Proxmox Backup Server'],
  [8043, 'https', 'Omada'],
  [8080, 'http'],
  [8081, 'http'],
  [8083, 'http'],
  [8090, 'http'],
  [8091, 'http', 'Z-Wave JS'],
  [8096, 'http', 'Jellyfin or Emby'],
  [8112, 'http', 'Deluge'],
  [8123, 'http', 'Home Assistant'],
  [8181, 'http'],
  [8384, 'http', 'Syncthing'],
  [8443, 'https'],
  [8581, 'http', 'Homebridge'],
  [8686, 'http', 'Lidarr'],
  [8971, 'https', 'Frigate'],
  [8989, 'http', 'Sonarr'],
  [9000, 'http'],
  [9090, 'http'],
  [9091, 'http'],
  [9442, 'http', 'Zigbee2MQTT'],
  [9443, 'https'],
  [9696, 'http', 'Prowlarr'],
  [9925, 'http', 'Mealie'],
  [11434, 'http', 'Ollama'],
  [11443, 'https', 'UniFi OS'],
  [13378, 'http', 'Audiobookshelf'],
  [32400, 'http', 'Plex', '/identity'],
]

/** SSH, SQL Server, Oracle, MySQL, PostgreSQL, Redis and MongoDB. */
const BANNING_PORTS = [22, 1433, 1521, 3306, 5432, 6379, 27017]

export const DNS_PORT = 53
export const DNS_ID = getApplicationId({ protocol: 'dns', port: DNS_PORT, path: '/' })

export const COMMON_APPLICATIONS: readonly Application[] = [
  ...WEB_PORTS.map(
    ([port, protocol, , path = '/']): Application => ({
      id: String(port),
      protocol,
      port,
      path,
      origin: 'found',
      choice: 'undecided',
    }),
  ),
  {
    ...toApplication({ protocol: 'dns', port: DNS_PORT, path: '/' }),
    origin: 'found',
    choice: 'undecided',
  },
]

const NAMES_BY_PORT = new Map(WEB_PORTS.map(([port, , name]) => [port, name]))
/** Jellyfin and Emby share this port. Its name is a guess that would look odd on a check that the owner has written. */
const SHARED_PORT = 8096

export function findUsualName({ host, port, protocol, origin }: Application): string | undefined {
  if (host !== undefined || (port === SHARED_PORT && origin !== 'found')) return undefined
  return protocol === 'dns' ? 'DNS' : NAMES_BY_PORT.get(port)
}

/** A check at the guest's own address, as the owner writes it. */
export type PortCheck = Omit<ApplicationEndpoint, 'host'>

/** Returns the application that the owner adds with this check. */
export function toApplication({ protocol, port, path, name }: PortCheck & { readonly name?: string }): Application {
  const endpoint = { protocol, port, path }
  return { ...endpoint, id: getApplicationId(endpoint), name, origin: 'added', choice: 'ring' }
}

/** A TCP port and the UDP port with its number have nothing in common. */
export function isSamePort(a: ApplicationEndpoint, b: ApplicationEndpoint): boolean {
  return a.host === b.host && a.port === b.port && (a.protocol === 'dns') === (b.protocol === 'dns')
}

/** Says why a port must not be probed, if that is so. Only the owner's plain TCP check may reach SSH or a database. */
export function explainForbiddenPort({ port, protocol }: Pick<PortCheck, 'port' | 'protocol'>) {
  if (port === 515 || (port >= 9100 && port <= 9107)) return `printers print whatever is sent to port ${port}`
  if (protocol.startsWith('http') && BANNING_PORTS.includes(port))
    return `port ${port} belongs to SSH or a database, which may ban a client that sends web requests`
  return undefined
}

/** The query is left out, because it may hold a secret. */
export function getApplicationId({ host, port, path, protocol }: ApplicationEndpoint): string {
  if (protocol === 'dns') return `${port}/udp`
  const [shownPath] = path.split('?')
  return `${host === undefined ? '' : `${host}:`}${port}${shownPath === '/' ? '' : shownPath}`
}

export function formatApplication({ id, name, host }: Application): string {
  const place = host === undefined ? `port ${id}` : id
  return name === undefined ? place : `${name} (${place})`
}

/** A path for monitors shows nothing to a person, so the link leads to the start page instead. */
const MONITORING_PATH = /\/(?:api|health\w*|ping|status|ready\w*|alive|metrics|identity)\b/i

/** Any other path may lead through a proxy to another application than that of `/`. */
export function belongsToStartPage(path: string): boolean {
  return path.split('?')[0] === '/' || MONITORING_PATH.exec(path)?.index === 0
}

/** Returns the URL at which a browser opens an application. The query is left out, because it may hold a secret. */
export function buildApplicationUrl(application: Application, address: string | undefined): string | undefined {
  const { protocol, origin, host = address, port } = application
  const isOwnersTcpCheck = protocol === 'tcp' && (origin === 'configured' || origin === 'added')
  if (host === undefined || protocol === 'dns' || isOwnersTcpCheck) return undefined
  // A port that was found is stored as `tcp` only if it speaks TLS, but refuses a handshake without a name.
  const scheme = protocol === 'http' ? 'http' : 'https'
  const [path = '/'] = application.path.split(/[?#]/)
  return `${scheme}://${formatHostAndPort(host, port)}${MONITORING_PATH.test(path) ? '/' : path}`
}

export const formatHostAndPort = (host: string, port: number) => `${host.includes(':') ? `[${host}]` : host}:${port}`
