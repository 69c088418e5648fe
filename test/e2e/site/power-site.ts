import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { LAB_API_TOKEN, LAB_CERTIFICATE } from '../../../src/lab/servers/index.ts'
import type { LabSite } from './lab-site.ts'

export const NODES = ['pve1', 'pve2', 'pve3', 'pve4']

/** The address of upsd and the credentials for it. */
export type UpsdPlace = {
  readonly server: string
  readonly port: number
  readonly username: string
  readonly password: string
}

function secret(site: LabSite, name: string, text: string) {
  const file = join(site.directory, name)
  writeFileSync(file, `${text}\n`, { mode: 0o600 })
  return { file }
}

/** Returns the `proxmox` configuration entry for the lab's cluster. */
export function labCluster(site: LabSite) {
  const nodes = site.lab.state().hosts.filter(({ name }) => NODES.includes(name))
  return {
    cluster: nodes[0]?.cluster,
    endpoints: nodes.map(({ name, address, httpsPort }) => ({ node: name, url: `https://${address}:${httpsPort}` })),
    token: { id: LAB_API_TOKEN.id, secret: secret(site, 'api-token', LAB_API_TOKEN.secret) },
    tls: { fingerprint: new X509Certificate(LAB_CERTIFICATE).fingerprint256 },
    poll: '5s',
  }
}

/**
 * Configures four nodes on one UPS that shut down in two stages within seconds and are restarted by their outlets. If
 * the watchdog is said to run on `ownHost`, that node stays up.
 */
export function configurePower(
  site: LabSite,
  { server, port, username, password }: UpsdPlace,
  lastAfter: string,
  ownHost?: string,
): void {
  const login = { username, password: secret(site, 'ups-password', password) }
  site.configure((configuration) => ({
    ...configuration,
    recovery: { ...configuration.recovery, standbyWatts: 5 },
    hosts: configuration.hosts.map((host) => (host.name === ownHost ? { ...host, runsHere: true } : host)),
    proxmox: [labCluster(site)],
    ups: {
      stayUp: ownHost === undefined ? undefined : true,
      units: [{ name: 'rack', server, port, login }],
      hosts: NODES.map((host) => ({ host, units: ['rack'], startBy: ['outlet'] })),
      stages: [
        { name: 'secondaries', after: '3s', hosts: ['pve3', 'pve4'] },
        { name: 'last', after: lastAfter, hosts: ['pve1', 'pve2'] },
      ],
      poll: '200ms',
      debounce: '1s',
      guestDown: '5s',
      stableFor: '2s',
      firmwareWait: '1s',
      bootPatience: '1m',
      outletHold: '2s',
    },
  }))
}
