import { isOutOfReach } from '../../app/node-package/reach.ts'
import { matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import { removeHost } from './cluster-nodes.ts'
import { SetupAbortedError } from './dialogue.ts'
import { setUpProxmox } from './proxmox.ts'
import { replaceInList, requireConfigured } from './removal.ts'
import type { SetupSession } from './session.ts'

const listHostNames = ({ draft }: SetupSession) => draft.entries(['hosts']).map(({ name }) => String(name))

/** Removes a host and its API endpoint. It does not connect to the cluster, so it also works while that is down. */
export function removeNode(session: SetupSession, name: string, { hosts, proxmox } = session.configuration()): void {
  const { draft, dialogue } = session
  requireConfigured('--remove', name, listHostNames(session))
  const clusterIndex = proxmox.findIndex(({ cluster }) => cluster === hosts.find((host) => host.name === name)?.cluster)
  const clusterHosts = hosts.filter(({ cluster }) => cluster === proxmox[clusterIndex]?.cluster)
  const path = ['proxmox', clusterIndex, 'endpoints']
  const nodes = draft.entries(path).map(({ node, url }) => {
    const address = URL.parse(String(url))?.hostname.replaceAll(/[[\]]/g, '') ?? ''
    return { name: String(node ?? address.split('.')[0]), ip: address }
  })
  const index = nodes.findIndex((node) => matchNodesToHosts([node], clusterHosts).get(node.name) === name)
  if (index >= 0 && nodes.length === 1) {
    const sentence = `${name} is the only node through which the watchdog reaches its cluster. Add another with \`${session.command('setup proxmox --address ADDRESS')}\` first, or remove the cluster from the file.`
    throw new SetupAbortedError('no', sentence)
  }
  if (index >= 0) draft.remove([...path, index])
  removeHost(draft, name)
  dialogue.print('good', `Removed ${name}.`)
  if (clusterIndex >= 0 && session.options.replace === undefined)
    dialogue.print('plain', `If ${name} is still a member of its cluster, \`setup proxmox\` will add it again.`)
}

/** Gives a node the outlets of the host `name`, and its place in the power failure plan and in updates. */
export async function replaceNode(session: SetupSession, name: string): Promise<void> {
  const { draft, dialogue } = session
  const namesBefore = listHostNames(session)
  requireConfigured('--replace', name, namesBefore)
  await setUpProxmox(session)
  const [successor, another] = listHostNames(session).filter((host) => !namesBefore.includes(host))
  if (successor === undefined || another !== undefined) {
    const sentence = `To replace ${name}, exactly one node must have joined the cluster since setup last ran. For a node that was reinstalled under its old name, run \`${session.command('setup proxmox')}\`. Otherwise use --remove, and then the steps power and ups.`
    throw new SetupAbortedError('no', sentence)
  }
  // The draft is invalid while both hosts have the same outlets.
  const configuration = session.configuration()
  const hostPath = (host: string, key: string) => ['hosts', listHostNames(session).indexOf(host), key]
  const hasOutlets = draft.get(hostPath(name, 'power')) !== undefined
  const question = `Is ${successor} plugged into the same outlets as ${name} was?`
  if (hasOutlets && (await dialogue.confirm(question, false, { unattendedDefault: false }))) {
    for (const level of ['power', 'fallback']) draft.set(hostPath(successor, level), draft.get(hostPath(name, level)))
    session.suggestedCommands.delete('setup power')
    session.suggestedCommands.set(`outlets verify ${successor}`, 'tests the outlets, which count as not verified')
  }
  const upsIndex = draft.entries(['ups', 'hosts']).findIndex(({ host }) => host === name)
  if (upsIndex >= 0) {
    draft.set(['ups', 'hosts', upsIndex, 'host'], successor)
    session.suggestedCommands.set('setup ups', `checks how ${successor} is started after a power failure`)
    // The MAC address, and the ways to start that depend on it or on an outlet, belonged to the old machine.
    for (const key of ['mac', 'startBy']) draft.remove(['ups', 'hosts', upsIndex, key])
  }
  const stageLists = draft.entries(['ups', 'stages']).map((_, index) => ['ups', 'stages', index, 'hosts'])
  const nodeLists = [
    // The successor would never get a package that only install.sh has put on the old machine.
    ...(isOutOfReach(configuration, name) ? [] : [['nodes', 'hosts']]),
    ['nodes', 'bootGate', 'except'],
  ]
  for (const path of [['ups', 'primary'], ...stageLists, ['updates', 'hosts'], ...nodeLists])
    replaceInList(draft, path, name, successor)
  if (draft.get(['updates', 'canary', 'host']) === name) draft.set(['updates', 'canary', 'host'], successor)
  removeNode(session, name, configuration)
}
