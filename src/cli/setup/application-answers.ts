import { setTimeout } from 'node:timers/promises'
import type { GuestApplicationsView } from '../../api/applications.ts'
import { resolveRunsIn } from '../../config/runs-in.ts'
import { formatCount, formatShortList } from '../../core/format.ts'
import { DNS_RESTART_RULE, describeEssentialDns, describeUnanswered } from '../../core/guests/applications/wording.ts'
import { MINUTE_MS } from '../../core/time.ts'
import type { Client, Reply } from '../client.ts'
import { requesterName } from '../orders.ts'
import { createSessionClient, POLL_INTERVAL_MS } from './running-watchdog.ts'
import type { SetupSession } from './session.ts'

/** The scan does not end while Proxmox cannot be read. */
const MAX_WAIT_MS = 6 * MINUTE_MS
const MAX_NAMED_GUESTS = 10

const toGuestKey = ({ cluster, guest }: GuestApplicationsView) => `${cluster}/${guest}`

/**
 * Waits for the first scan, and asks about the applications that have no answer yet. The running watchdog stores the
 * answers at once, as it does those from the page.
 */
export async function askAboutApplications(session: SetupSession): Promise<void> {
  const { dialogue } = session
  const client = createSessionClient(session)
  const later = `Applications only warn until you let them ring, on the page or with: ${session.command('setup act')}`
  let reply = await client.call('applications')
  const isScanning = reply.ok && reply.value.firstScan !== undefined
  if (isScanning) {
    if (!(await dialogue.wait(followFirstScan(client))))
      return dialogue.print('warning', `The search goes on. ${later}`)
    reply = await client.call('applications')
  }
  if (!reply.ok) return dialogue.print('warning', `The applications could not be read. ${reply.sentence}`)
  if (reply.value.firstScan !== undefined)
    return dialogue.print(
      'warning',
      `The search is taking long, and goes on. The page shows what it waits for. ${later}`,
    )
  const { guests } = reply.value
  const applications = guests.flatMap((view) => view.applications)
  const youngGuests = guests
    .filter((view) => isTooYoung(view) && !isOwnGuest(session, view))
    .map((view) => labelGuest(session, view))
  if (youngGuests.length > 0)
    session.suggestedCommands.set(
      'setup act',
      `in an hour, asks which applications in ${formatShortList(youngGuests, MAX_NAMED_GUESTS)} should ring. They are not watched yet, because they must first run for an hour. Then they only warn until you choose.`,
    )
  else if (isScanning && applications.length === 0)
    dialogue.print('warning', `No application has been found yet, and the page says why. ${later}`)
  const unanswered = guests.filter((view) => view.applications.some(({ isUnanswered }) => isUnanswered))
  if (unanswered.length === 0) return
  // An owner who leaves at the second question is asked both again.
  const answers = await askWhichRing(session, unanswered)
  const restarted = await askWhichRestart(session, unanswered)
  const by = requesterName(session.cli.env)
  const ringing = `${answers.filter(({ rings }) => rings).length} of ${formatCount(answers.length, 'application')}`
  printReply(session, await client.call('confirmApplications', { body: { answers, by } }), `${ringing} will ring.`)
  if (restarted.length === 0) return
  const consent = await client.call('allowRestarts', { body: { guests: restarted, by } })
  printReply(session, consent, `${formatCount(restarted.length, 'guest')} may be restarted in act mode.`)
}

/** The first scan skips guests that have been running for less than an hour, so their turn comes later. */
function isTooYoung({ notWatched, applications }: GuestApplicationsView): boolean {
  return notWatched?.code === 'unread' || applications.some(({ state }) => state === 'learning')
}

/** The installer's container is always young, and its only application is the watchdog's page. */
function isOwnGuest(session: SetupSession, { cluster, guest }: GuestApplicationsView): boolean {
  const [, vmid] = guest.split('/')
  return [vmid, `${cluster}/${vmid}`].includes(resolveRunsIn(session.configuration()))
}

/** An owner who has left at a list of ticks could think that they count. */
export async function warnOfUnanswered(session: SetupSession): Promise<void> {
  const reply = await createSessionClient(session).call('applications')
  const applications = reply.ok ? reply.value.guests.flatMap((view) => view.applications) : []
  const { length } = applications.filter(({ isUnanswered }) => isUnanswered)
  if (length > 0) session.dialogue.print('warning', describeUnanswered(length))
}

async function* followFirstScan(client: Client): AsyncIterable<string> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += POLL_INTERVAL_MS) {
    const reply = await client.call('applications')
    const scan = reply.ok ? reply.value.firstScan : undefined
    if (scan === undefined) return
    const progress = scan.totalGuests === 0 ? 'reading Proxmox' : `${scan.scannedGuests} of ${scan.totalGuests} guests`
    yield `Looking for applications: ${progress}`
    await setTimeout(POLL_INTERVAL_MS)
  }
}

async function askWhichRing(session: SetupSession, guests: readonly GuestApplicationsView[]) {
  const { dialogue } = session
  const choices = guests.flatMap((view) =>
    view.applications
      .filter(({ isUnanswered }) => isUnanswered)
      .map(({ id, title }) => ({
        value: `${toGuestKey(view)}/${id}`,
        label: `${labelGuest(session, view)}: ${title}`,
        application: { cluster: view.cluster, guest: view.guest, id },
      })),
  )
  const ringing = await dialogue.multiselect(
    'Which applications should ring if they die? The others only warn.',
    choices,
    {
      initialValue: choices.map(({ value }) => value),
    },
  )
  return choices.map(({ value, application }) => ({ ...application, rings: ringing.includes(value) }))
}

export async function askWhichRestart(session: SetupSession, guests: readonly GuestApplicationsView[]) {
  const { dialogue } = session
  const candidates = guests.filter(({ restart }) => restart.canBeAllowed)
  if (guests.some(({ restart }) => restart.hold?.code === 'privilege')) {
    const command = session.command('setup proxmox --restart-guests')
    dialogue.print(
      'plain',
      `The token lacks VM.PowerMgmt, so not even the page can restart a guest. It gets that with: ${command}`,
    )
  }
  if (candidates.length === 0) return []
  dialogue.print(
    'plain',
    'A reboot cures many a dead application. The watchdog can try one before it rings, five minutes after a warning. It leaves a guest alone while another of its applications still responds, unless you mark the dead one as essential on the page.',
  )
  if (candidates.some(({ applications }) => applications.some(({ protocol }) => protocol === 'dns')))
    dialogue.print('plain', DNS_RESTART_RULE)
  for (const view of candidates.filter(({ restart }) => restart.marksDnsEssential))
    dialogue.print('plain', describeEssentialDns(labelGuest(session, view)))
  const allowed = await dialogue.multiselect(
    'Which guests may be restarted first, before you are rung?',
    candidates.map((view) => ({ value: toGuestKey(view), label: labelGuest(session, view) })),
    { initialValue: [] },
  )
  return candidates
    .filter((view) => allowed.includes(toGuestKey(view)))
    .map(({ cluster, guest }) => ({ cluster, guest }))
}

function labelGuest(session: SetupSession, { title, cluster }: GuestApplicationsView): string {
  return session.configuration().proxmox.length > 1 ? `${title} in ${cluster}` : title
}

function printReply(
  { dialogue }: SetupSession,
  reply: Reply<{ ok: boolean; sentence: string }>,
  success: string,
): void {
  const { ok, sentence } = reply.ok ? reply.value : reply
  if (ok) dialogue.print('good', `${success} You can change that on the page.`)
  else
    dialogue.print('error', `Your choice was not saved. ${sentence} You can make it on the page, under Applications.`)
}
