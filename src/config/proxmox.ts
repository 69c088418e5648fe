import type { ParsedFile } from './schema/configuration.ts'

export type ProxmoxConfiguration = Readonly<ReturnType<typeof resolveCluster>>

type Cluster = ParsedFile['proxmox'][number]

/** Merges one entry of `proxmox` with the `guests` section, which applies to every cluster. */
export function resolveCluster({ token, login, ...cluster }: Cluster, guests: ParsedFile['guests']) {
  const endpoints = cluster.endpoints.map((endpoint) => ({ ...endpoint, url: endpoint.url.replace(/\/+$/, '') }))
  return { ...cluster, ...guests, endpoints, auth: resolveAuth(token, login) }
}

function resolveAuth(token: Cluster['token'], login: Cluster['login']) {
  if (token !== undefined) return { kind: 'token', ...token } as const
  // The schema requires either a token or a login.
  if (login === undefined) throw new TypeError('the cluster has neither a token nor a login')
  return { kind: 'ticket', ...login } as const
}
