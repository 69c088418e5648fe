import { configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { ensureSshKey, testSshLogin } from '../../app/setup/ssh-access.ts'
import { shellQuote } from '../../core/escape.ts'
import { formatList } from '../../core/format.ts'
import { findOnlyNodeHost } from '../../core/state/single-node.ts'
import { TIMER_RISK } from '../../core/updates/proof/timer.ts'
import { SetupAbortedError, StepSkippedError } from './dialogue.ts'
import { addNodePackage, hasInstalledRepairs } from './node-package.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'

/** The file that holds root's authorized SSH keys. It is shared by all nodes of a cluster. */
const AUTHORIZED_KEYS_PATH = '/etc/pve/priv/authorized_keys'
const CARD_RESET_PATH = ['nodes', 'networkCards', 'reset']

/** Returns the name of the only Proxmox node. A router or a NAS beside it does not count. */
export function findLoneNode(session: SetupSession): string | undefined {
  const { hosts, proxmox } = session.configuration()
  const clusters = proxmox.map(({ cluster }) => cluster)
  return clusters.length === 0 ? undefined : findOnlyNodeHost(hosts, clusters)
}

/** Gives the watchdog SSH access to the nodes, for rolling updates and the node package. */
export async function setUpSsh(session: SetupSession): Promise<void> {
  const { dialogue, draft, options } = session
  const loneNode = findLoneNode(session)
  const { proxmox } = session.configuration()
  if (proxmox.length === 0) {
    dialogue.print('plain', `This step requires a Proxmox connection. First run: ${session.command('setup proxmox')}`)
    return
  }
  if (options.resetHungCards === false && draft.get(CARD_RESET_PATH) === true) draft.set(CARD_RESET_PATH, false)
  const isAnswered = options.resetHungCards !== undefined && !dialogue.has('sshFor')
  const features = [
    ...(isAnswered ? [] : await chooseFeatures(session)),
    ...(options.resetHungCards ? ['node-package'] : []),
  ]
  if (features.length === 0) return
  for (const index of proxmox.keys()) await setUpClusterSsh(session, index)
  if (features.includes('updates')) {
    draft.set(['updates'], draft.get(['updates']) ?? {})
    session.suggestedCommands.set('updates plan', 'previews a rolling update')
  }
  if (features.some((feature) => feature !== 'updates'))
    await addNodePackage(session, features.includes('storage-wait'))
  if (options.resetHungCards) {
    draft.set(CARD_RESET_PATH, true)
    dialogue.print(
      'plain',
      'A node will reset a network port if its kernel reports a hang and no peer replies through that port. This has not been tested on hardware. By default, the node package also restores a lost IP address.',
    )
  }
  if (features.includes('timer')) {
    draft.set(['updates'], draft.get(['updates']) ?? {})
    dialogue.print('plain', `The timer stays off until you enable it, because ${TIMER_RISK}.`)
    session.suggestedCommands.set(
      `node-watchdog hardware ${loneNode}`,
      'shows the timer, and how to enable and test it',
    )
  }
}

function chooseFeatures(session: SetupSession): Promise<readonly string[]> {
  const timer = { value: 'timer', label: 'A reset after a hang', hint: 'by the board’s own timer; nothing changes yet' }
  const loneNode = findLoneNode(session)
  const packageHint = hasInstalledRepairs(session, loneNode)
    ? 'already installed; SSH only sends it new settings'
    : 'lets nodes repair their network'
  return session.dialogue.multiselect(
    'These features require root access to the nodes over SSH. Which do you want to enable? (Space to select)',
    [
      ...(loneNode === undefined ? [] : [timer]),
      { value: 'updates', label: 'Rolling updates', hint: 'one node at a time, on demand' },
      { value: 'node-package', label: 'The node package', hint: packageHint },
      { value: 'storage-wait', label: 'Waiting for a NAS at boot', hint: 'includes the node package' },
    ],
    { option: 'sshFor', initialValue: [], unattendedDefault: [] },
  )
}

async function setUpClusterSsh(session: SetupSession, index: number): Promise<void> {
  const { dialogue, draft, installation, options } = session
  const { proxmox, stateDirectory } = session.configuration()
  const key = await ensureSshKey(installation, proxmox[index]?.ssh?.keyFile)
  if (!key.ok) {
    if (!dialogue.canPrompt) throw new SetupAbortedError('unavailable', key.sentence)
    dialogue.print('error', `${key.sentence} Then run: ${session.command('setup ssh')}`)
    throw new StepSkippedError()
  }
  draft.set(['proxmox', index, 'ssh', 'keyFile'], key.keyFile)
  if (options.sshPort !== undefined) draft.set(['proxmox', index, 'ssh', 'port'], options.sshPort)
  installation.ensureStateDirectory(stateDirectory)
  if ((await testSshLogins(session, index)).ok) return
  const loneNode = findLoneNode(session)
  dialogue.print(
    'plain',
    loneNode === undefined
      ? `To let the watchdog log in to all nodes in cluster ${proxmox[index]?.cluster}, run this command as root on any one of them:`
      : `To let the watchdog log in to ${loneNode}, run this command there as root:`,
  )
  dialogue.print('copy', `echo ${shellQuote(key.publicKey)} >> ${AUTHORIZED_KEYS_PATH}`)
  await session.attempt(async () => {
    const choices = [
      { value: 'test', label: 'Yes, test the login' },
      { value: 'skip', label: 'Skip this step' },
    ] as const
    if ((await dialogue.select('Has the key been installed?', choices, { unattendedDefault: 'test' })) === 'skip')
      throw new StepSkippedError()
    return testSshLogins(session, index)
  })
}

async function testSshLogins(session: SetupSession, index: number): Promise<SetupResult> {
  const ssh = configuredClusters(session.configuration())[index]?.ssh
  if (ssh === undefined) return setupFailure('SSH is not configured.', 'software')
  const results = await Promise.all(
    Object.keys(ssh.addresses).map(async (host) => ({
      host,
      tried: await testSshLogin(session.installation, ssh, host),
    })),
  )
  const reachableHosts = results.filter(({ tried }) => tried.ok).map(({ host }) => host)
  const failures = results.flatMap(({ tried }) => (tried.ok ? [] : [tried]))
  const reasons = failures.map(({ sentence }) => sentence).join('\n')
  // Tolerate unreachable nodes as long as one login succeeded. A node that is switched off receives the SSH key later
  // through the cluster file system. A host whose login is restricted already has the key, and may be a NAS.
  if (reachableHosts.length === 0 || failures.some(({ code }) => code !== 'unreachable' && code !== 'forced-command'))
    return setupFailure(reasons, 'unavailable')
  session.dialogue.print('good', `The watchdog can log in to ${formatList(reachableHosts)}.`)
  if (failures.length > 0) session.dialogue.print('warning', reasons)
  return { ok: true }
}
