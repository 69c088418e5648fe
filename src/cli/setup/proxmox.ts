import { existsSync } from 'node:fs'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { fetchCertificate, formatProxmoxUrl, parseAddress } from '../../app/setup/certificates.ts'
import {
  createApiCaller,
  type DiscoveredCluster,
  discoverCluster,
  findLocalGuest,
} from '../../app/setup/cluster-discovery.ts'
import { findUnusedName } from '../../app/setup/draft.ts'
import { proposeSettings } from '../../app/setup/proposals.ts'
import type { Path } from '../../config/path.ts'
import { entryName } from '../../config/values.ts'
import { formatCount, formatList } from '../../core/format.ts'
import { type ConnectedCluster, synchronizeNodes } from './cluster-nodes.ts'
import { type Choice, SetupAbortedError, StepSkippedError, splitList } from './dialogue.ts'
import { followReportedMoves, offerEndpointAddresses, recognizeNode } from './moved-node.ts'
import type { ConfirmedNode } from './proxmox-login.ts'
import { findConfiguredCluster, obtainAccess } from './proxmox-token.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'
import { findLoneNode } from './ssh.ts'

const VERSION_REQUEST = { method: 'GET', path: '/version' } as const

/** A choice that turns a key of the configuration on or off. */
type Switch = Choice & { readonly path: Path }

const WHICH_APPLY = 'Which of these apply? (Space to select, Enter to continue)'
const CLUSTER_SWITCHES: readonly Switch[] = [
  { value: 'guests.restart', label: 'Restart guests after a failure', hint: 'includes the next choice' },
  { value: 'guests.startMissed', label: 'Start guests that failed to start with their node' },
  { value: 'guests.recover', label: 'Reset VMs that hang or panic', hint: 'their unsaved data is lost' },
  { value: 'applications.discover', label: 'Find and watch applications', hint: 'tries the guests’ common web ports' },
  { value: 'recovery.startFailedServices', label: 'Start Proxmox services that have failed' },
].map((choice) => ({ ...choice, path: choice.value.split('.') }))

/** Connects to a new cluster, or updates the node lists of the clusters that are already configured. */
export async function setUpProxmox(session: SetupSession): Promise<void> {
  const { dialogue } = session
  const clusters = dialogue.has('address') ? [] : configuredClusters(session.configuration())
  if (clusters.length > 0 && dialogue.has('replaceToken'))
    return importCluster(session, await connect(session, await findTrustedNode(await chooseCluster(session, clusters))))
  for (const cluster of clusters) {
    await importCluster(session, (await reconnect(session, cluster)) ?? (await connect(session)))
  }
  if (clusters.length === 0) await importCluster(session, await connect(session))
  else dialogue.print('plain', `To add another cluster, run: ${session.command('setup proxmox --address ADDRESS')}`)
}

async function chooseCluster({ dialogue }: SetupSession, clusters: readonly ConfiguredCluster[]) {
  if (clusters.length === 1 && !dialogue.has('cluster')) return clusters[0]
  const choices = clusters.map(({ settings }) => ({ value: settings.cluster, label: settings.cluster }))
  const name = await dialogue.select('Which cluster needs a new token?', choices, { option: 'cluster' })
  return clusters.find(({ settings }) => settings.cluster === name)
}

/** Returns a node that the configured TLS settings trust. A node that rejects the token has passed that check too. */
async function findTrustedNode(cluster: ConfiguredCluster | undefined): Promise<ConfirmedNode | undefined> {
  if (cluster === undefined) return undefined
  const { settings } = cluster
  const results = await Promise.all(
    settings.endpoints.map(async ({ url, tls = settings.tls }) => {
      const read = await discoverCluster(createApiCaller({ url, tls }, settings.auth))
      // Prefer the node that sees the most members, because one that has left the cluster may still respond.
      const rank = read.ok ? 1 + read.survey.nodes.length : Number(read.code === 'unauthorized')
      return { endpoint: { url, tls }, rank }
    }),
  )
  const [best] = results.filter(({ rank }) => rank > 0).sort((a, b) => b.rank - a.rank)
  if (best === undefined) return undefined
  const found = await fetchCertificate(best.endpoint.url)
  if (!found.ok) return undefined
  return { endpoint: best.endpoint, fingerprint: found.certificate.fingerprint256, isPublic: found.isTrusted }
}

async function importCluster(session: SetupSession, cluster: ConnectedCluster): Promise<void> {
  const { name, isStandaloneNode, nodes, version } = cluster.survey
  const description = isStandaloneNode
    ? `standalone node ${name}`
    : `cluster ${name} with ${formatCount(nodes.length, 'node')}`
  session.dialogue.print('good', `Connected to ${description} (Proxmox VE ${version}).`)
  if (!cluster.keepsAddresses) await followReportedMoves(session, cluster)
  const hostsByNode = await synchronizeNodes(session, cluster)
  await offerEndpointAddresses(session, cluster)
  session.visitedClusters.add(cluster.name)
  await detectLocalNode(session, cluster, hostsByNode)
}

/** Connects with the configured TLS settings and credentials, without prompting. */
async function reconnect(
  session: SetupSession,
  { settings }: ConfiguredCluster,
): Promise<ConnectedCluster | undefined> {
  const results = await Promise.all(
    settings.endpoints.map(async ({ url, tls = settings.tls }) => {
      const call = createApiCaller({ url, tls }, settings.auth)
      return { endpoint: { url, tls }, call, read: await discoverCluster(call) }
    }),
  )
  // Use the endpoint that reports the most nodes. A node that has left the cluster may still accept the token, and
  // would report that all other nodes are gone.
  const size = ({ nodes, isStandaloneNode }: DiscoveredCluster) => (isStandaloneNode ? 0 : nodes.length)
  const [largest] = results
    .flatMap(({ read, ...rest }) => (read.ok ? [{ ...rest, survey: read.survey }] : []))
    .sort((a, b) => size(b.survey) - size(a.survey))
  if (largest !== undefined) return { ...largest, name: settings.cluster }
  const reasons = results.flatMap(({ read }) => (read.ok ? [] : [read.sentence]))
  const target = findLoneNode(session) ?? `any node in cluster ${settings.cluster}`
  session.dialogue.print('warning', [`Could not query ${target}:`, ...reasons].join('\n'))
  return undefined
}

/**
 * Asks for the address of a node and establishes trust in its certificate. The returned endpoint accepts only that
 * certificate. Credentials must only be sent through this endpoint.
 */
async function confirmNode(session: SetupSession): Promise<SetupResult<ConfirmedNode>> {
  const input = await session.dialogue.text('Address of one Proxmox node (Enter to skip this step)', {
    option: 'address',
  })
  if (input === '') throw new StepSkippedError()
  const address = parseAddress(input)
  if (address === undefined)
    return setupFailure('That is not a valid address. Examples: 192.168.1.105 or pve1.example.org.')
  return recognizeNode(session, formatProxmoxUrl(address))
}

async function connect(session: SetupSession, trustedNode?: ConfirmedNode): Promise<ConnectedCluster> {
  const { draft, options } = session
  const node = trustedNode ?? (await session.attempt(() => confirmNode(session)))
  const { survey, auth, token, admin, displacedId } = await obtainAccess(session, node)
  const existing = findConfiguredCluster(session, node, survey)?.settings
  const existingName = existing?.cluster
  const names = session.configuration().proxmox.map(({ cluster }) => cluster)
  const name = existingName ?? findUnusedName(options.cluster ?? survey.name, (candidate) => names.includes(candidate))
  if (!entryName().safeParse(name).success) {
    throw new SetupAbortedError('usage', `${name} is not a valid cluster name. Choose a different name with --cluster.`)
  }
  if (admin !== undefined) session.adminSessions.set(name, admin)
  const tokenEntry = token && { id: token.id, secret: session.storeSecret(`${name}-token`, token.secret) }
  const replacedIds = new Set(displacedId === undefined ? [] : [displacedId])
  if (existingName !== undefined && tokenEntry !== undefined) {
    if (options.replaceToken === true && existing?.auth.kind === 'token') {
      const { id } = existing.auth
      if (id !== tokenEntry.id) replacedIds.add(id)
      else if (admin === undefined && (await createApiCaller(node.endpoint, existing.auth)(VERSION_REQUEST)).ok)
        throw new SetupAbortedError(
          'usage',
          `The token ${id} is the one that the watchdog already uses. Create a new one.`,
        )
    }
    draft.set(['proxmox', names.indexOf(name), 'token'], tokenEntry)
    draft.remove(['proxmox', names.indexOf(name), 'login'])
  }
  if (token !== undefined)
    for (const id of replacedIds) session.replacedTokens.push({ cluster: name, id, successorId: token.id })
  return {
    name,
    survey,
    endpoint: node.endpoint,
    call: admin?.call ?? createApiCaller(node.endpoint, auth),
    token: tokenEntry,
    keepsAddresses: node.isLookalike,
  }
}

/** Detects whether this machine is one of the nodes, or a guest that runs on one of them. */
async function detectLocalNode(
  session: SetupSession,
  cluster: ConnectedCluster,
  hostsByNode: ReadonlyMap<string, string>,
) {
  const { dialogue } = session
  const { ownAddresses = [], hostName = '', guest } = session.environment.machine
  const isThisNode = (name: string) => existsSync('/etc/pve/local') && hostName.split('.')[0] === name
  const node = cluster.survey.nodes.find(({ name, ip }) => ownAddresses.includes(ip ?? '') || isThisNode(name))
  const localGuest =
    node === undefined && guest !== undefined ? await findLocalGuest(cluster.call, hostName) : undefined
  const host = hostsByNode.get(node?.name ?? localGuest?.node ?? '')
  proposeSettings(session.draft, 'cluster-connected', { vmid: localGuest?.vmid, host })
  if (host === undefined) return
  if (node !== undefined) markLocalHost(session, host)
  session.localHostName = host
  const location = localGuest === undefined ? `on ${host}` : `in guest ${localGuest.guest} on ${host}`
  const limit = `The watchdog runs ${location}. It cannot power-cycle that node, and if the node goes down, so will the watchdog.`
  const { heartbeats, relay } = session.configuration().alerting
  if (heartbeats.length > 0 || relay !== undefined) dialogue.print('plain', limit)
  else dialogue.print('warning', `${limit} Set up a heartbeat so that you are alerted if the watchdog stops.`)
}

function findHostIndex({ draft }: SetupSession, flag: string, host: string): number {
  const names = draft.entries(['hosts']).map(({ name }) => String(name))
  if (!names.includes(host))
    throw new SetupAbortedError('usage', `${flag} ${host}: expected one of ${formatList(names)}.`)
  return names.indexOf(host)
}

/**
 * Sets `mayBeOff` and `guests.startMissed` from their options. Without options, and if `mayAsk` is set, one question
 * offers these and the other repairs of guests.
 */
export async function chooseClusterOptions(session: SetupSession, mayAsk: boolean): Promise<void> {
  const { dialogue, options } = session
  const machines = listMachines(session)
  const findPaths = (flag: string, name: string) => {
    const paths = machines.flatMap((machine) => (machine.name === name ? [machine.path] : []))
    if (paths.length > 0) return paths
    throw new SetupAbortedError(
      'usage',
      `${flag} ${name}: expected one of ${formatList(machines.map((machine) => machine.name))}.`,
    )
  }
  for (const host of splitList(options.mayBeOff ?? ''))
    for (const path of findPaths('--may-be-off', host)) setSwitch(session, path, true)
  for (const host of splitList(options.alwaysOn ?? ''))
    for (const path of findPaths('--always-on', host)) setSwitch(session, path, false)
  if (options.startMissed !== undefined) setSwitch(session, ['guests', 'startMissed'], options.startMissed)
  const isAnswered = dialogue.hasAnyOption(
    'yes',
    'mayBeOff',
    'alwaysOn',
    'startMissed',
    'watchApplications',
    'restartGuests',
    'resetHungVms',
    'startFailedServices',
    'agentPrivileges',
  )
  if (!mayAsk || isAnswered || !dialogue.canPrompt || session.visitedClusters.size === 0) return
  await askAboutSwitches(session, WHICH_APPLY, [...CLUSTER_SWITCHES, ...listOftenOffSwitches(session)])
}

export function askAboutRepairs(session: SetupSession): Promise<void> {
  const repairs = CLUSTER_SWITCHES.filter(({ path }) => path[0] !== 'applications')
  return askAboutSwitches(session, 'What should the watchdog repair?', repairs)
}

export function askWhichAreOftenOff(session: SetupSession): Promise<void> {
  return askAboutSwitches(session, WHICH_APPLY, listOftenOffSwitches(session))
}

function listMachines({ draft }: SetupSession) {
  return ['hosts', 'pbs'].flatMap((section) =>
    draft.entries([section]).map(({ name }, index) => ({ name: String(name), path: [section, index, 'mayBeOff'] })),
  )
}

function listOftenOffSwitches(session: SetupSession): Switch[] {
  return listMachines(session).map(({ name, path }) => ({
    value: path[0] === 'pbs' ? `pbs.${name}` : name,
    path,
    label: `${path[0] === 'pbs' ? 'Backup Server ' : ''}${name} is often off on purpose`,
    hint: 'no alert while it is off',
  }))
}

async function askAboutSwitches(session: SetupSession, message: string, switches: readonly Switch[]): Promise<void> {
  const initialValue = switches.filter(({ path }) => session.draft.get(path) === true).map(({ value }) => value)
  const selected = await session.dialogue.multiselect(message, switches, { initialValue })
  for (const { value, path } of switches) setSwitch(session, path, selected.includes(value))
}

/** A key that is missing and stays off is not written. */
function setSwitch({ draft }: SetupSession, path: Path, isOn: boolean): void {
  if (isOn || draft.get(path) === true) draft.set(path, isOn)
}

export function markLocalHost(session: SetupSession, host: string): void {
  session.draft.set(['hosts', findHostIndex(session, '--runs-on', host), 'runsHere'], true)
  session.localHostName = host
}
