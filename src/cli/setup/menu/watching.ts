import { formatCount, formatList } from '../../../core/format.ts'
import { isLoopback } from '../../../core/loopback.ts'
import { askAboutApplications } from '../application-answers.ts'
import { askAboutDiscovery, isDiscoveryOn } from '../applications.ts'
import { listDevices } from '../hosts.ts'
import { checkAllPrivileges } from '../privileges.ts'
import { askAboutRepairs } from '../proxmox.ts'
import type { SetupSession } from '../session.ts'
import { countOwnLimits } from '../thresholds.ts'
import { askAsStep, describeNames, type MenuEntry } from './entry.ts'

export const WATCHING_ENTRIES: readonly MenuEntry[] = [
  { title: 'What is repaired', describe: describeRepairs, ask: changeRepairs },
  {
    title: 'Let it act',
    describe: (session) => (session.configuration().mode === 'act' ? undefined : 'not yet; it only reports (dry-run)'),
    ask: askAsStep('act'),
  },
  {
    title: 'Applications',
    describe(session) {
      if (session.configuration().proxmox.length === 0) return undefined
      return isDiscoveryOn(session) ? 'found and watched' : 'not searched for'
    },
    ask: changeApplications,
  },
  { title: 'A router or NAS', describe: (session) => describeNames(listDevices(session)), ask: askAsStep('hosts') },
  {
    title: 'When a check warns',
    describe(session) {
      const count = countOwnLimits(session)
      return count === 0 ? 'the default limits' : `${formatCount(count, 'limit')} of your own`
    },
    ask: askAsStep('thresholds'),
  },
  {
    title: 'The web page',
    describe(session) {
      const { listen, port } = session.configuration().http
      return `port ${port}, ${isLoopback(listen) ? 'only on this machine' : 'open to your network'}`
    },
    ask: askAsStep('page'),
  },
]

function describeRepairs(session: SetupSession): string | undefined {
  const { proxmox, recovery } = session.configuration()
  const [cluster] = proxmox
  if (cluster === undefined) return undefined
  const repairs = [
    cluster.restart ? 'guests' : cluster.startMissed && 'failed starts',
    cluster.recover && 'hung VMs',
    recovery.startFailedServices === true && 'Proxmox services',
  ].filter((repair) => repair !== false)
  return formatList(repairs) || 'no guests or services'
}

async function changeRepairs(session: SetupSession): Promise<void> {
  await askAboutRepairs(session)
  checkAllPrivileges(session)
  if (session.configuration().mode !== 'act')
    session.suggestedCommands.set('setup act', 'ends the dry-run, in which repairs are only reported')
}

async function changeApplications(session: SetupSession): Promise<void> {
  const wasOn = isDiscoveryOn(session)
  await askAboutDiscovery(session)
  if (!isDiscoveryOn(session)) return
  // The running watchdog stores these choices at once, so they are not mixed with a change that may still be cancelled.
  if (wasOn) await askAboutApplications(session)
  session.dialogue.print(
    'plain',
    'On the page, you can choose which applications ring, and which guests are restarted.',
  )
}
