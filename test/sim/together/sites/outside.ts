import dns from 'node:dns'
import { Socket } from 'node:net'
import os from 'node:os'
import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { resolveName } from '../../../../src/io/dns/address-book.ts'
import { systemDns } from '../../../../src/io/dns/system.ts'
import { findAddressOwner } from '../../../../src/lab/world/cluster/serving.ts'
import { simulateQuery } from '../../../../src/lab/world/probes.ts'
import type { Notifier } from '../../../../src/ports/notifier.ts'
import type { Audience } from '../../problems/audience.ts'
import { macOf, SECRETS } from '../layout.ts'
import type { Site } from '../site.ts'
import { dnsError, PUBLIC_ADDRESS } from '../sockets.ts'
import { SECOND_NAME_SERVER, serviceAddress } from './build.ts'
import { SUBJECT_ADDRESS } from './mini-pc.ts'
import type { SiteSpec } from './traits.ts'

/** glibc asks twice, and waits five seconds each time. */
const RESOLVER_TIMEOUT_MS = 10_000
const SEND_TIMEOUT_MS = 10_000
const POD_ADDRESS = '10.42.0.7'
const POD_FILES = { '/run/systemd/container': '', '/sys/class/dmi/id/sys_vendor': 'QEMU', '/.dockerenv': '' }

/** Gives each watchdog the address, the route and the name server of its machine, in place of those of the test's. */
export function replaceMachine(site: Site, spec: SiteSpec): void {
  const { sockets, surroundings } = site
  const gatewayInHex = Buffer.from(surroundings.gateway.split('.').map(Number).reverse()).toString('hex')
  sockets.files['/proc/net/route'] = `Iface\tDestination\tGateway\neth0\t00000000\t${gatewayInHex}\n`
  if (spec.watchdog === 'pod') Object.assign(sockets.files, POD_FILES)
  else sockets.files['/proc/net/arp'] = formatArpTable(site)
  sockets.replace(os, 'networkInterfaces', () => {
    const address = spec.watchdog === 'pod' ? POD_ADDRESS : (sockets.current.home.address ?? '')
    const subnet = { netmask: '255.255.255.0', cidr: `${address}/24` }
    return { eth0: [{ address, ...subnet, family: 'IPv4', mac: '02:00:00:00:00:01', internal: false }] }
  })
  replaceResolver(site, listNameServers(spec))
  sockets.replace(Socket.prototype, 'connect', () => {
    throw new Error('The watchdog opened a socket that the simulation does not replace.')
  })
}

function listNameServers(spec: SiteSpec): string[] {
  if (spec.subject === 'pihole') return [SUBJECT_ADDRESS]
  return [serviceAddress(spec, 'nameServer'), ...(spec.secondNameServer === undefined ? [] : [SECOND_NAME_SERVER])]
}

/** Of the guests, only the site's name servers and those with a `dns` application answer queries. */
function replaceResolver(site: Site, nameServers: readonly string[]): void {
  const { sockets, network, world, cluster } = site
  const send = (asked: string) => {
    const isThroughRouter = network.isInOtherSubnet(asked) && network.isRouting
    const server = isThroughRouter ? (network.dnsRedirectedTo ?? asked) : asked
    if (!network.reaches(server)) return 'silence'
    const { guest } = findAddressOwner(cluster, server)
    const hasApplication = guest?.applications.some(({ protocol }) => protocol === 'dns')
    if (guest === undefined || (nameServers.includes(server) && !hasApplication)) return 'reply'
    return site.atThisMoment(() => simulateQuery(world, cluster, guest))
  }
  const forward = async (servers: readonly string[], code: string) => {
    for (const server of servers) {
      const isForwarding = network.reachesInternet && !network.outsideNameErrors.has(server)
      if (send(server) === 'reply' && isForwarding) return [PUBLIC_ADDRESS]
      await sockets.current.clock.sleep(RESOLVER_TIMEOUT_MS / servers.length)
    }
    throw dnsError(code)
  }
  sockets.replace(dns, 'getServers', () => [...nameServers])
  sockets.replace(systemDns, 'servers', () => nameServers)
  sockets.replace(systemDns, 'lookup', () => forward(nameServers, 'EAI_AGAIN'))
  sockets.replace(systemDns, 'query', async (servers, name) => {
    const results = servers.map(send)
    const code = network.outsideNameErrors.get(servers[0] ?? '') ?? 'ESERVFAIL'
    if (results.includes('reply')) return name === 'localhost' ? ['127.0.0.1'] : forward(servers, code)
    if (!results.includes('silence')) throw dnsError('ECONNREFUSED')
    // As with the other probes, a scan takes no time.
    if (!servers.some((server) => nameServers.includes(server))) throw dnsError('ETIMEOUT')
    return forward(servers, 'ETIMEOUT')
  })
}

/** The kernel has entries only for the machines in its own subnet. */
function formatArpTable({ cluster, network }: Site): string {
  const neighbours = cluster.nodes.filter(({ address }) => !network.isInOtherSubnet(address))
  const rows = neighbours.map(({ name, address }) => `${address}  0x1  0x2  ${macOf(name)}  *  eth0\n`)
  return `IP address  HW type  Flags  HW address  Mask  Device\n${rows.join('')}`
}

/** Lets a message reach the audience only if the channel's name is resolved and the router forwards it. */
export function connectChannels(site: Site, audience: Audience): void {
  const { sockets, network } = site
  sockets.replace(process, 'env', { ...process.env, ...SECRETS })
  audience.listen(site)
  for (const type of ['discord', 'slack', 'telegram'] as const) {
    const create = sockets.replace(lookUpDriver(REGISTRIES.channels, type), 'create', async (...args) => {
      const notifier: Notifier = await create(...args)
      const { clock, home } = sockets.current
      const fail = (sentence: string) =>
        ({ ok: false, code: 'unreachable', sentence, retryAdvice: 'later', mayHaveArrived: false }) as const
      const send: Notifier['send'] = async (...request) => {
        if (!(await resolveName('chat.example')).ok) return fail('The name was not resolved.')
        if (site.atThisMoment(() => network.reachesInternet && !network.drops(home, PUBLIC_ADDRESS))) {
          const outcome = await notifier.send(...request)
          const { how, text = '' } = audience.on(type).at(-1) ?? {}
          site.note(`${type.toUpperCase()} ${how}: ${text.replaceAll('\n', ' | ')}`)
          return outcome
        }
        await clock.sleep(SEND_TIMEOUT_MS)
        return fail('There is no route to the service.')
      }
      return { ...notifier, send }
    })
  }
}
