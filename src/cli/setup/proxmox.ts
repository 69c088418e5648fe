import { existsSync } from 'node:fs'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured.ts'
import { type ClusterSurvey, callerOf, findOwnGuest, surveyCluster } from '../../app/setup/cluster-survey.ts'
import { freeName } from '../../app/setup/draft.ts'
import { entryName, isNetworkAddress } from '../../config/values.ts'
import { count, list } from '../../core/phrase.ts'
import { type ConnectedCluster, synchronizeNodes, watchedHost } from './cluster-nodes.ts'
import { SetupStopped, splitList } from './dialogue.ts'
import { confirmNode } from './proxmox-login.ts'
import { findConfiguredCluster, obtainAccess } from './proxmox-token.ts'
import { failed, type Session } from './session.ts'

/** Connects a new cluster, or brings the nodes of the configured ones up to date. */
export async function setUpProxmox(session: Session): Promise<void> {
  const { dialogue } = session
  const configured = dialogue.has('address') ? [] : configuredClusters(session.configuration())
  for (const cluster of configured) {
    await takeOver(session, (await reconnect(session, cluster)) ?? (await connect(session)))
  }
  if (configured.length === 0) await takeOver(session, await connect(session))
  else dialogue.say('plain', `To add another cluster, run: ${session.command('setup proxmox --address ADDRESS')}`)
}

async function takeOver(session: Session, cluster: ConnectedCluster): Promise<void> {
  const { name, isLoneNode, nodes, version } = cluster.survey
  const what = isLoneNode ? `standalone node ${name}` : `cluster ${name} with ${count(nodes.length, 'node')}`
  session.dialogue.say('good', `Connected to ${what} (Proxmox VE ${version}).`)
  const hostsByNode = await synchronizeNodes(session, cluster)
  session.visitedClusters.add(cluster.name)
  await detectOwnNode(session, cluster, hostsByNode)
}

/** Connects with the configured TLS settings and credentials, without prompting. */
async function reconnect(session: Session, { settings }: ConfiguredCluster): Promise<ConnectedCluster | undefined> {
  const answers = await Promise.all(
    settings.endpoints.map(async ({ url, tls = settings.tls }) => {
      const call = callerOf({ url, tls }, settings.auth)
      return { via: { url, tls }, call, read: await surveyCluster(call) }
    }),
  )
  // Prefer the largest cluster. A node that has left may still accept the token, and would report that all other nodes
  // are gone.
  const size = ({ nodes, isLoneNode }: ClusterSurvey) => (isLoneNode ? 0 : nodes.length)
  const [best] = answers
    .flatMap(({ read, ...rest }) => (read.ok ? [{ ...rest, survey: read.survey }] : []))
    .sort((one, other) => size(other.survey) - size(one.survey))
  if (best !== undefined) return { ...best, name: settings.cluster }
  const reasons = answers.flatMap(({ read }) => (read.ok ? [] : [read.sentence]))
  session.dialogue.say('warning', [`Could not query any node in cluster ${settings.cluster}:`, ...reasons].join('\n'))
  return undefined
}

async function connect(session: Session): Promise<ConnectedCluster> {
  const { draft, options } = session
  const node = await session.attempt(() => confirmNode(session))
  const { survey, auth, token, admin } = await obtainAccess(session, node)
  const known = findConfiguredCluster(session, node, survey)?.settings.cluster
  const names = session.configuration().proxmox.map(({ cluster }) => cluster)
  const name = known ?? freeName(options.cluster ?? survey.name, (each) => names.includes(each))
  if (!entryName().safeParse(name).success) {
    throw new SetupStopped('usage', `${name} is not a valid cluster name. Choose a different name with --cluster.`)
  }
  if (admin !== undefined) session.administrators.set(name, admin)
  const written = token && { id: token.id, secret: session.secretFile(`${name}-token`, token.secret) }
  if (known !== undefined && written !== undefined) {
    draft.set(['proxmox', names.indexOf(name), 'token'], written)
    draft.remove(['proxmox', names.indexOf(name), 'login'])
  }
  return { name, survey, via: node.endpoint, call: admin?.call ?? callerOf(node.endpoint, auth), token: written }
}

/** Detects whether this machine is one of the nodes, or a guest that runs on one of them. */
async function detectOwnNode(session: Session, cluster: ConnectedCluster, hostsByNode: ReadonlyMap<string, string>) {
  const { dialogue } = session
  const { ownAddresses = [], hostName = '', guest } = session.surroundings.machine
  const isThisNode = (name: string) => existsSync('/etc/pve/local') && hostName.split('.')[0] === name
  const node = cluster.survey.nodes.find(({ name, ip }) => ownAddresses.includes(ip ?? '') || isThisNode(name))
  // A guest can migrate, so its node is not stored in the configuration. The watchdog tracks the node at run time.
  const inGuest = node === undefined && guest !== undefined ? await findOwnGuest(cluster.call, hostName) : undefined
  const host = hostsByNode.get(node?.name ?? inGuest?.node ?? '')
  if (host === undefined) return
  if (node !== undefined) markOwnHost(session, host)
  session.ownHost = host
  const where = inGuest === undefined ? `on ${host}` : `in guest ${inGuest.guest} on ${host}`
  dialogue.say(
    'warning',
    `The watchdog runs ${where}. It cannot power-cycle that node and will stop if the node goes down. Set up a heartbeat to be alerted when that happens.`,
  )
}

export function markOwnHost(session: Session, host: string): void {
  const names = session.draft.entries(['hosts']).map(({ name }) => String(name))
  if (!names.includes(host)) throw new SetupStopped('usage', `--runs-on ${host}: expected one of ${list(names)}.`)
  session.draft.set(['hosts', names.indexOf(host), 'runsHere'], true)
  session.ownHost = host
}

/** Asks for the machines to watch if there is no cluster to read them from. */
export async function askForHosts(session: Session): Promise<void> {
  await session.attempt(async () => {
    const message = 'Hosts to monitor without Proxmox (for example, pve1=192.168.1.105, nas=192.168.1.10)'
    const pairs = splitList(await session.dialogue.text(message, { option: 'hosts' })).map((pair) => pair.split('='))
    if (pairs.length === 0) throw new SetupStopped('no', 'There are no hosts to monitor.')
    for (const [name = '', address = ''] of pairs) {
      if (!entryName().safeParse(name).success || !isNetworkAddress(address)) {
        return failed('Enter the hosts as a comma-separated list of NAME=ADDRESS pairs.')
      }
      session.draft.append(['hosts'], watchedHost(name, address))
    }
    return { ok: true }
  })
}
