import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { createConfiguredChannel } from '../../../app/alerting/create-channels.ts'
import { toAlertPolicy } from '../../../config/alerting.ts'
import { composeTestMessage, toTestRing } from '../../../core/alerts/delivery/compose.ts'
import { stripFinalPeriod } from '../../../core/format.ts'
import { markNewRing } from '../../../core/problems/posting/ring-modes.ts'
import type { ChannelTestOptions } from '../../../ports/alerting.ts'
import type { SendOutcome } from '../../../ports/notifier.ts'
import { recordTestRing } from '../../../store/test-rings.ts'
import type { SetupSession } from '../session.ts'

export const SEND_TIMEOUT_MS = 60_000

type RingResult = 'sounded' | 'silent' | 'lost'

/** Sends a test through a channel of the draft, without the help of a running watchdog. */
export async function sendTestMessage(
  session: SetupSession,
  name: string,
  { ring }: ChannelTestOptions = {},
): Promise<SendOutcome> {
  const message = ring ? buildTestRing(session) : buildTestMessage(session)
  const { notifier } = await openChannel(session, name)
  const outcome = await notifier.send({ message, isPlainText: false }, AbortSignal.timeout(SEND_TIMEOUT_MS))
  await notifier.close()
  return outcome
}

export function buildTestRing(session: SetupSession) {
  const policy = toAlertPolicy(session.configuration().alerting, [])
  return markNewRing(policy, toTestRing(buildTestMessage(session)), true)
}

function buildTestMessage(session: SetupSession) {
  const sender = session.configuration().alerting.alerts.sender ?? hostname()
  return composeTestMessage('test', randomBytes(8).toString('hex'), { sender }, Date.now())
}

export function getChannel(session: SetupSession, name: string) {
  const channel = session.configuration().alerting.channels.find((candidate) => candidate.name === name)
  if (channel === undefined) throw new Error(`The draft has no channel named ${name}.`)
  return channel
}

export function openChannel(session: SetupSession, name: string) {
  return createConfiguredChannel(getChannel(session, name))
}

/** Returns how to let the channel's rings through at night, or undefined if it must not get a test ring now. */
export async function findRingAdvice(session: SetupSession, name: string): Promise<string | undefined> {
  // A script never wakes anyone.
  if (!session.dialogue.isAttended) return undefined
  const { notifier, policy } = await openChannel(session, name)
  await notifier.close()
  return policy.ringAdvice
}

/** Offers a ring through each of these configured channels that reaches a phone. */
export async function offerTestRing(session: SetupSession, names: readonly string[]): Promise<void> {
  const { dialogue } = session
  for (const name of names) {
    const advice = await findRingAdvice(session, name)
    if (advice === undefined) continue
    if (!(await dialogue.confirm(`Send a test ring through ${name}? Set your phone as you do at night.`, false)))
      suggestRingingLater(session)
    else if ((await ring(session, name, advice)) !== 'sounded') await ringAgain(session, name, advice)
  }
}

/** Asks about the ring that a new channel has accepted as its test, and returns whether that has arrived. */
export async function confirmFirstRing(session: SetupSession, name: string, advice: string): Promise<boolean> {
  const result = await askAboutRing(session, name, advice)
  if (result === 'silent') await ringAgain(session, name, advice)
  return result !== 'lost'
}

async function askAboutRing(
  { dialogue, rungChannels }: SetupSession,
  name: string,
  advice: string,
): Promise<RingResult> {
  const result = await dialogue.select('A test ring was sent. Did your phone sound?', [
    { value: 'sounded', label: 'Yes' },
    { value: 'silent', label: 'It arrived without a sound' },
    { value: 'lost', label: 'Nothing arrived' },
  ])
  if (result === 'lost') rungChannels.delete(name)
  else rungChannels.add(name)
  if (result === 'sounded') dialogue.print('plain', `Make sure that it also sounds at night. ${advice}`)
  if (result === 'silent') dialogue.print('plain', `Check that it is not muted. ${advice}`)
  return result
}

async function ring(session: SetupSession, name: string, advice: string): Promise<RingResult> {
  const outcome = await sendTestMessage(session, name, { ring: true })
  if (outcome.ok) return askAboutRing(session, name, advice)
  session.dialogue.print('error', `The ring was not accepted: ${stripFinalPeriod(outcome.sentence)}.`)
  return 'lost'
}

async function ringAgain(session: SetupSession, name: string, advice: string): Promise<void> {
  const { dialogue } = session
  while (await dialogue.confirm('Ring again?', true)) {
    if ((await ring(session, name, advice)) === 'sounded') return
  }
  dialogue.print('warning', `${name} is kept, but it may not wake you.`)
  suggestRingingLater(session)
}

export function suggestRingingLater({ suggestedCommands }: SetupSession): void {
  suggestedCommands.set('alerts test --ring', 'shows whether a failure would wake you')
}

/** Lets the audit know of the rings that have arrived. Call it once their channels have been saved. */
export function recordTestRings(session: SetupSession): void {
  if (session.rungChannels.size === 0) return
  const { stateDirectory } = session.configuration()
  try {
    session.installation.ensureStateDirectory(stateDirectory)
  } catch {
    // The watchdog reports a state directory that it cannot use.
    return
  }
  for (const name of session.rungChannels) recordTestRing(stateDirectory, name, Date.now())
}
