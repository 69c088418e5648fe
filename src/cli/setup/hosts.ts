import { probeHostOnce } from '../../app/assemble.ts'
import { findUnusedName } from '../../app/setup/draft.ts'
import { SystemClock } from '../../app/system-clock.ts'
import type { HostConfiguration } from '../../config/configuration.ts'
import { entryName, INVALID_NAME_MESSAGE, isNetworkAddress } from '../../config/values.ts'
import { isProxmoxAnswer } from '../../core/cluster/expected-services.ts'
import { describeEvidence } from '../../core/evidence/observe.ts'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import { buildHostEntry, removeHost } from './cluster-nodes.ts'
import { SetupAbortedError, splitList } from './dialogue.ts'
import { requireConfigured } from './removal.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'

const ADDRESS_ADVICE = 'Enter an IP address or a host name without http:// or a port, such as 192.168.1.20.'

/** `isDevice` is set for a machine that is known not to be a Proxmox node. */
type NewHost = { readonly name: string; readonly address: string; readonly isDevice: boolean }

/** Adds or removes machines that Proxmox does not list, such as a router or a NAS. It assigns no outlet. */
export async function setUpHosts(session: SetupSession, isAlone: boolean): Promise<void> {
  const { dialogue } = session
  // On a site without Proxmox, `setup --hosts` is how the nodes themselves are listed.
  if (dialogue.has('hosts') || (isAlone && !dialogue.canPrompt))
    return askForHosts(session, isAlone || session.configuration().proxmox.length > 0)
  if (!isAlone) return
  dialogue.print(
    'plain',
    'The watchdog can tell you when a router, a NAS or another device stops responding. Do not add a guest of Proxmox, which is watched already.',
  )
  const removals = listDevices(session).map(({ name, address }) => ({
    value: name,
    label: `Remove ${name}`,
    hint: address,
  }))
  const choices = [{ value: '', label: 'Add a device, or change one' }, ...removals]
  const removed = removals.length === 0 ? '' : await dialogue.select('What do you want to do?', choices)
  if (removed !== '') return removeDevice(session, removed)
  for (;;) {
    const name = await dialogue.text('Name of a device to add, such as nas (Enter to finish)')
    if (name === '') return
    const problem = findNameProblem(session, name)
    if (problem === undefined) await session.attempt(() => askAboutDevice(session, name))
    else dialogue.print('error', problem)
  }
}

/** Asks for several hosts at once. `--hosts` answers this question. */
export async function askForHosts(session: SetupSession, isDevice = false): Promise<void> {
  const message = isDevice
    ? 'Devices to monitor (for example, router=192.168.1.1, nas=192.168.1.20)'
    : 'Hosts to monitor without Proxmox (for example, pve1=192.168.1.105, pve2=192.168.1.106)'
  await session.attempt(async () => {
    const pairs = splitList(await session.dialogue.text(message, { option: 'hosts' })).map(splitPair)
    if (pairs.length + session.draft.entries(['hosts']).length === 0)
      throw new SetupAbortedError('no', 'There are no hosts to monitor.')
    if (new Set(pairs.map(([name]) => name.toLowerCase())).size < pairs.length)
      return setupFailure('Two of the hosts have the same name. Give each its own.', 'configuration')
    for (const [name, address] of pairs) {
      if (name === '' || address === '') {
        const remedy = 'Enter the hosts as a comma-separated list of NAME=ADDRESS pairs, without spaces in a pair.'
        return setupFailure(`${name || address || '='} lacks its name or its address. ${remedy}`)
      }
      const problem = findNameProblem(session, name)
      if (problem !== undefined) return setupFailure(problem)
      if (!isNetworkAddress(address)) return setupFailure(`The address of ${name} is not valid. ${ADDRESS_ADVICE}`)
      const result = await putHost(session, { name, address, isDevice })
      if (!result.ok) return result
    }
    return { ok: true }
  })
}

function splitPair(pair: string): readonly [name: string, address: string] {
  const [name = '', ...rest] = pair.split('=')
  return [name, rest.join('=')]
}

export function removeDevice(session: SetupSession, name: string): void {
  const host = findHost(session, name)
  if (host !== undefined && isNode(session, host)) {
    const command = session.command(`setup proxmox --remove ${host.name}`)
    throw new SetupAbortedError('usage', `${name} is configured as a Proxmox node. To remove it, run: ${command}`)
  }
  requireConfigured(
    '--remove',
    name,
    listDevices(session).map((device) => device.name),
  )
  removeHost(session.draft, name)
  session.dialogue.print('good', `Removed ${name}.`)
}

function findNameProblem(session: SetupSession, name: string): string | undefined {
  if (!entryName().safeParse(name).success) return `${name}: ${INVALID_NAME_MESSAGE}.`
  const isReference = session.draft.entries(['references']).some((reference) => reference.name === name)
  return isReference ? `${name} is already the name of a reference target. Choose another name.` : undefined
}

function isNode(session: SetupSession, { node, cluster }: HostConfiguration): boolean {
  return node !== NOT_A_NODE && session.configuration().proxmox.some((entry) => entry.cluster === cluster)
}

/** The loaded hosts include the probes under `deadman`, which have no entry to remove. */
export const listDevices = (session: SetupSession) =>
  session.configuration().hosts.filter((host) => !isNode(session, host) && indexOfHost(session, host.name) >= 0)

export const listNodes = (session: SetupSession) =>
  session.configuration().hosts.filter((host) => isNode(session, host))

const indexOfHost = ({ draft }: SetupSession, name: string) =>
  draft.entries(['hosts']).findIndex((host) => String(host.name).toLowerCase() === name.toLowerCase())

function findHost(session: SetupSession, name: string): HostConfiguration | undefined {
  const index = indexOfHost(session, name)
  return index < 0 ? undefined : session.configuration().hosts[index]
}

async function askAboutDevice(session: SetupSession, name: string): Promise<SetupResult> {
  const { dialogue, draft } = session
  const initialValue = findHost(session, name)?.address
  const address = await dialogue.text(`Address of ${name} (empty to skip it)`, { initialValue })
  if (address === '') return { ok: true }
  if (!isNetworkAddress(address)) return setupFailure(ADDRESS_ADVICE)
  const result = await putHost(session, { name, address, isDevice: true })
  const host = findHost(session, name)
  if (!result.ok || host === undefined || isNode(session, host)) return result
  const question = `Does ${name} sleep? If so, you get no alert while it is off.`
  const path = ['hosts', indexOfHost(session, name), 'mayBeOff']
  if (await dialogue.confirm(question, host.mayBeOff === true)) draft.set(path, true)
  else draft.remove(path)
  return result
}

/** Adds a host, or changes the address of the one with that name. */
async function putHost(session: SetupSession, { name, address, isDevice }: NewHost): Promise<SetupResult> {
  const { dialogue, draft } = session
  const existing = findHost(session, name)
  const twin = isDevice ? draft.entries(['hosts']).find((host) => host.address === address) : undefined
  if (existing?.address === address) {
    dialogue.print('plain', `${name} is already monitored at ${address}.`)
  } else if (twin !== undefined) {
    dialogue.print('warning', `${name} was skipped, because ${address} is already monitored as ${twin.name}.`)
  } else if (existing !== undefined && isNode(session, existing)) {
    const command = session.command(`setup proxmox --address ${address}`)
    dialogue.print('warning', `${name} is a Proxmox node, and keeps its address. If it has moved, run: ${command}`)
  } else if (existing !== undefined) {
    draft.set(['hosts', indexOfHost(session, name), 'address'], address)
    return tryHost(session, existing.name)
  } else if (isDevice) {
    draft.append(['hosts'], { ...buildHostEntry(name, address, chooseDeviceCluster(session)), node: NOT_A_NODE })
    return tryHost(session, name)
  } else {
    draft.append(['hosts'], buildHostEntry(name, address))
  }
  return { ok: true }
}

/**
 * Returns a cluster without nodes, or undefined if the default one has none. Among nodes, a device would get their
 * updates and their package, and count towards a mass failure.
 */
function chooseDeviceCluster(session: SetupSession): string | undefined {
  const { hosts, proxmox } = session.configuration()
  const entries = [...proxmox, ...hosts.filter(({ node }) => node !== NOT_A_NODE)]
  const hasNodes = (name: string) => entries.some(({ cluster }) => cluster === name)
  return hasNodes('default') ? findUnusedName('devices', hasNodes) : undefined
}

/** Probes a host as the watchdog will. One that does not respond may be asleep, so it can be kept. */
async function tryHost(session: SetupSession, name: string): Promise<SetupResult> {
  const { dialogue, options } = session
  const { address, node, levels = [] } = findHost(session, name) ?? {}
  dialogue.print('plain', `Trying ${address}...`)
  const results = await probeHostOnce(session.configuration(), name, new SystemClock())
  if (results.some(({ says }) => says === 'life')) {
    dialogue.print('good', `${name} responds.`)
    if (node === NOT_A_NODE && results.some(isProxmoxAnswer)) {
      const command = session.command(`setup proxmox --address ${address}`)
      dialogue.print(
        'warning',
        `${name} responds on port 8006. If it is a Proxmox node, add it with this instead: ${command}`,
      )
    }
    return { ok: true }
  }
  const silence = `${name} does not respond at ${address} (${describeEvidence(results)}).`
  if (levels.length > 0)
    return setupFailure(
      `${silence} A wrong address would get it power-cycled. Turn it on, or correct the address.`,
      'unavailable',
    )
  dialogue.print('warning', `${silence} Check the address, and that it may reply to ping.`)
  const isKept =
    options.yes === true || (await dialogue.confirm('Use this address anyway?', false, { unattendedDefault: true }))
  return isKept ? { ok: true } : setupFailure(`${address} was not used.`)
}
