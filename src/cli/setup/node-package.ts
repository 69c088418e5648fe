import { isDeepStrictEqual } from 'node:util'
import { readDependencySources } from '../../app/dependencies/sources.ts'
import { renderSettingsFile } from '../../app/node-package/settings-file.ts'
import { planBootGate } from '../../app/setup/boot-gate.ts'
import type { Configuration } from '../../config/configuration.ts'
import { listGateTargets } from '../../config/nodes.ts'
import { formatDurationText, formatList } from '../../core/format.ts'
import { runNodePackageCommand } from '../node-package.ts'
import type { SetupSession } from './session.ts'

const INSTALL_COMMAND = 'nodes install --all'

/**
 * Records the repairs that install.sh has turned on for `node`, so that `nodes configure` keeps them. Only that node is
 * listed, because a power cycle of any other would wait for a repair that never comes.
 */
export function recordInstalledRepairs(session: SetupSession, node: string): void {
  const { dialogue, draft } = session
  const { hosts, nodes } = session.configuration()
  const host = hosts.find((entry) => (entry.node ?? entry.name).toLowerCase() === node.toLowerCase())?.name
  if (host === undefined) {
    const command = session.command(`setup proxmox --repairs-on ${node}`)
    dialogue.print(
      'warning',
      `The repairs on ${node} are not recorded, because it is not one of the hosts. Add it with: ${command}`,
    )
    return
  }
  if (!nodes?.hosts.includes(host)) draft.set(['nodes', 'hosts'], [...(nodes?.hosts ?? []), host])
  if (!nodes?.actInDryRun?.includes(host)) draft.append(['nodes', 'actInDryRun'], host)
  draft.set(['nodes', 'networkCards', 'reset'], true)
  draft.set(['nodes', 'retryServices'], true)
  draft.set(['nodes', 'rebootOnPanic'], true)
  dialogue.print(
    'good',
    `The node package repairs ${host} and starts its failed services, also in dry-run and whatever you choose below.`,
  )
}

/** Reports whether install.sh has put the package on the site's only node, for which no SSH was needed. */
export function hasInstalledRepairs(session: SetupSession, loneNode: string | undefined): boolean {
  return loneNode !== undefined && session.configuration().nodes?.actInDryRun?.includes(loneNode) === true
}

/** With SSH, the package is no longer limited to the node on which install.sh has put it. */
function extendToAllNodes(session: SetupSession): void {
  const { dialogue, draft } = session
  const hosts = draft.get(['nodes', 'hosts'])
  if (!Array.isArray(hosts) || !isDeepStrictEqual(hosts, draft.get(['nodes', 'actInDryRun']))) return
  draft.remove(['nodes', 'hosts'])
  if (session.configuration().nodes?.hosts.length !== hosts.length)
    dialogue.print('plain', `The other nodes will get the same repairs as ${formatList(hosts)}, but follow dry-run.`)
}

/** Adds the node package to the draft. With `waitsForStorage`, it also chooses the targets of the boot gate. */
export async function addNodePackage(session: SetupSession, waitsForStorage: boolean): Promise<void> {
  const { dialogue, draft } = session
  draft.set(['nodes'], draft.get(['nodes']) ?? {})
  extendToAllNodes(session)
  session.suggestedCommands.set(INSTALL_COMMAND, 'installs the node package and its settings on every node')
  const targets = listGateTargets(session.configuration().nodes)
  if (targets.length > 0)
    dialogue.print('plain', `\`nodes.bootGate\` already waits for ${formatList(targets)}, and is kept.`)
  else if (waitsForStorage) await addBootGate(session)
  else {
    const command = session.command('setup ssh --ssh-for storage-wait')
    dialogue.print(
      'plain',
      `The nodes will not wait for storage at boot. If guests have disks on a NAS, run: ${command}`,
    )
  }
}

async function addBootGate(session: SetupSession): Promise<void> {
  const { dialogue, draft } = session
  const configuration = session.configuration()
  if (configuration.nodes === undefined) return
  const { hosts, bootGate } = configuration.nodes
  const { storages, exceptions } = await planBootGate(configuration, readDependencySources(configuration))
  for (const [host, reason] of exceptions)
    dialogue.print('plain', `${host} will not wait for storage, because ${reason}.`)
  const except = [...new Set([...bootGate.except, ...exceptions.keys()])]
  const waitingHosts = hosts.filter((host) => !except.includes(host))
  if (waitingHosts.length > 0) {
    draft.set(['nodes', 'bootGate', 'storages'], storages)
    if (except.length > 0) draft.set(['nodes', 'bootGate', 'except'], except)
    dialogue.print(
      'good',
      `At boot, the guests of ${formatList(waitingHosts)} will wait up to ${formatDurationText(bootGate.timeoutMs)} for ${formatList(storages)}.`,
    )
  }
  if (storages.length > 0 && except.length > 0 && configuration.proxmox[0]?.restart !== true)
    session.suggestedCommands.set(
      'setup proxmox --restart-guests',
      'starts guests whose storage was late, without delaying others',
    )
}

/**
 * Offers to send the saved settings to the nodes, which keep their own copy, including the mode. If that is not done, it
 * adds the command to those that are suggested at the end.
 */
export async function passSettingsToNodes(session: SetupSession, before: Configuration): Promise<void> {
  const { cli, dialogue, options, suggestedCommands } = session
  const after = session.configuration()
  // A first run ends with the command that installs the package.
  if (session.installation.original === undefined || after.nodes === undefined) return
  const render = (configuration: Configuration, host: string) =>
    configuration.nodes && renderSettingsFile(configuration, configuration.nodes, host, '')
  if (after.nodes.hosts.every((host) => render(before, host) === render(after, host))) return
  const subcommand = suggestedCommands.has(INSTALL_COMMAND) ? 'install' : 'configure'
  const command = `nodes ${subcommand} --all`
  if (dialogue.isAttended && options.start !== false) {
    dialogue.print('plain', 'The node package needs the new settings too.')
    if ((await runNodePackageCommand(cli, subcommand, [], { all: true })) === 'ok') {
      suggestedCommands.delete(command)
      return
    }
  }
  dialogue.print(
    'warning',
    before.mode === after.mode
      ? 'The new settings have not reached the nodes yet.'
      : 'The node package is still in dry-run, so the nodes only log their network repairs.',
  )
  if (subcommand === 'configure') suggestedCommands.set(command, 'sends the new settings to the nodes')
}
