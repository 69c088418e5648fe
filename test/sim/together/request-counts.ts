import { isRepeatable } from '../../../src/clients/proxmox/api/request.ts'
import type { Site } from './site.ts'

/**
 * The CPU time in milliseconds that pveproxy and pvedaemon of Proxmox VE 9.2 took for one request, on a new connection.
 * The price of one service's state is not measured: it is one of the 23 runs of `systemctl` that the list takes.
 */
const PRICES_MS: readonly (readonly [RegExp, number])[] = [
  [/\/services$/, 802],
  [/\/services\/[^/]+\/state$/, 9 + 793 / 23],
  [/\/lxc$/, 128],
  [/\/nodes\/[^/]+\/storage$/, 67],
  [/\/disks\/list$/, 51],
  [/\/journal$/, 47],
  [/\/network$/, 31],
  [/\/cluster\/status$/, 16],
  [/\/(?:current|replication|qdevice)$/, 12],
  [/\/(?:resources|status|zfs)$/, 11],
  [/\/(?:version|tasks|config\/nodes)$/, 7],
]
const USUAL_PRICE_MS = 10

/** The limit for a minute of requests to an idle single node that carries the watchdog. */
export const MAX_LONE_NODE_COST_MS = 640

/** The client closes a connection that has been idle for this long. */
const IDLE_CONNECTION_MS = 4_500

/**
 * Counts the requests that Proxmox serves from now on, those of them that read a journal, what they cost it, and the
 * connections that they need.
 */
export function countRequests({ api, time }: Site) {
  const counts = { all: 0, journal: 0, costMs: 0, connections: 0 }
  const lastUseMs = new Map<string, number>()
  const serve = api.serve.bind(api)
  api.serve = (host, request, ...rest) => {
    counts.all += 1
    const [path = ''] = (request.url ?? '').split('?')
    if (path.endsWith('/journal')) counts.journal += 1
    counts.costMs += PRICES_MS.find(([pattern]) => pattern.test(path))?.[1] ?? USUAL_PRICE_MS
    const mayReuse = isRepeatable({ method: request.method as 'GET', path })
    if (!mayReuse || time.nowMs - (lastUseMs.get(host) ?? -Infinity) > IDLE_CONNECTION_MS) counts.connections += 1
    if (mayReuse) lastUseMs.set(host, time.nowMs)
    return serve(host, request, ...rest)
  }
  return counts
}

/** Adds `recovery.acceptSelfCut` to the configuration of a site whose watchdog has not started yet. */
export function acceptSelfCut({ surroundings }: Site): void {
  const { configure } = surroundings
  surroundings.configure = (home) => {
    const configuration: { recovery?: object } = configure(home)
    return { ...configuration, recovery: { ...configuration.recovery, acceptSelfCut: true } }
  }
}

/** Lets time pass until a node's journal has just been read. A shutdown that begins then is over before the next read. */
export async function awaitJournalRead(site: Site, node: string): Promise<void> {
  Object.assign(site.world.hosts.find(({ name }) => name === node) ?? {}, { shutdownDurationMs: 14_000 })
  const { api } = site
  const { serve } = api
  let isRead = false
  api.serve = (host, request, ...rest) => {
    isRead ||= request.url?.includes(`/nodes/${node}/journal`) === true
    return serve.call(api, host, request, ...rest)
  }
  while (!isRead) await site.pass(100)
  api.serve = serve
}
