import { hostname } from 'node:os'
import { resolveChannel } from '../../app/alerting/create-channels.ts'
import { lookUpDriver, REGISTRIES } from '../../app/registry.ts'
import type { ChannelConfiguration } from '../../config/alerting.ts'
import { formatList, stripFinalPeriod } from '../../core/format.ts'
import { addChannel } from './channels/add.ts'
import { offerButtons } from './channels/buttons.ts'
import { addEntry } from './channels/entry.ts'
import { getChannel, offerTestRing, SEND_TIMEOUT_MS, suggestRingingLater } from './channels/test-messages.ts'
import { SetupAbortedError } from './dialogue.ts'
import { chooseQuietHours } from './quiet-hours.ts'
import { removeNamedEntry, replaceInList, requireConfigured } from './removal.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'
import { findLoneNode } from './ssh.ts'

const RING_PATH = ['alerts', 'ring']
const RING_VALUES = ['when-needed', 'critical']
const TRAILING_UUID_PATTERN = /\/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\/?$/

/** Adds a notification channel and a heartbeat monitor, tests each of them immediately, and asks for quiet hours. */
export async function setUpNotifications(session: SetupSession): Promise<void> {
  const { dialogue, draft } = session
  const { channels, heartbeats } = session.configuration().alerting
  const channelNames = channels.map(({ name }) => name)
  const names = [...channelNames, ...heartbeats.map(({ name }) => name)]
  if (session.options.replace !== undefined) {
    await replaceByName(session, requireConfigured('--replace', session.options.replace, names))
    return dialogue.has('quietHours') ? chooseQuietHours(session) : undefined
  }
  const hasSetting = dialogue.has('quietHours') || session.options.ring !== undefined
  if (channels.length > 0 && hasSetting && !dialogue.hasAnyOption('channelFile', 'heartbeatFile'))
    return dialogue.has('quietHours') ? chooseQuietHours(session) : undefined
  if (names.length > 0)
    dialogue.print('plain', `Already set up: ${formatList(names)}. Anything you enter now will be added.`)
  session.suggestReplacing('notifications', names)
  if (channels.length > 0 && heartbeats.length === 0 && dialogue.canPrompt && !dialogue.has('channelFile'))
    dialogue.print('plain', 'To add only a heartbeat, press Enter twice.')
  // A non-interactive run must provide a channel or a heartbeat, unless a channel is already configured. To set up
  // neither, a script must skip this step explicitly.
  const isOptional = channels.length > 0 || dialogue.has('heartbeatFile')
  const earlier = { hadReport: draft.get(['report']) !== undefined, hadRing: draft.get(RING_PATH) !== undefined }
  const added = await addChannel(session, isOptional)
  const hasFirstChannel = channels.length === 0 && session.configuration().alerting.channels.length > 0
  if (hasFirstChannel) explainProposals(session, earlier)
  await askForHeartbeat(session)
  if (added.name === undefined) {
    await offerTestRing(session, channelNames)
    for (const name of channelNames) await offerButtons(session, name)
  }
  await chooseQuietHours(session)
}

export async function askForHeartbeat(session: SetupSession): Promise<void> {
  const { dialogue } = session
  if (dialogue.canPrompt && !dialogue.has('heartbeatFile')) {
    const loneNode = findLoneNode(session)
    const danger =
      loneNode === undefined
        ? 'If the watchdog loses power or its network connection, only an external heartbeat monitor can alert you.'
        : `A watchdog on ${loneNode} goes down with it, so an external heartbeat monitor is the only way to hear of an outage in progress.`
    dialogue.print('plain', `${danger} Healthchecks.io has a free plan. Uptime Kuma works if it runs at another site.`)
  }
  await session.attempt(() => addHeartbeat(session))
}

/** Explains the settings that have come with the first channel. */
function explainProposals(
  session: SetupSession,
  { hadReport, hadRing }: { hadReport: boolean; hadRing: boolean },
): void {
  const { dialogue } = session
  if (!hadReport)
    dialogue.print('plain', 'A report will be sent there every Sunday. To stop it, set report.weekly to false.')
  if (!hadRing)
    dialogue.print(
      'plain',
      `A failure rings only if it needs you, and is reported quietly while it is being repaired. To hear every critical alert, run: ${session.command('setup notifications --ring critical')}`,
    )
}

/** Writes the value of `--ring`, after which `setup` does not propose one. */
export function applyRingOption({ draft }: SetupSession, ring: string): void {
  if (!RING_VALUES.includes(ring))
    throw new SetupAbortedError('usage', `--ring ${ring}: expected one of ${RING_VALUES.join(', ')}.`)
  draft.set(RING_PATH, ring)
}

export async function askWhenToRing(session: SetupSession): Promise<void> {
  const { dialogue, draft } = session
  const before = draft.get(RING_PATH) ?? 'when-needed'
  const conditions = 'if nothing will repair it, if it lasts 15 minutes, or if it keeps coming back'
  dialogue.print(
    'plain',
    before === 'when-needed'
      ? `A failure now rings only ${conditions}. If you say no, every critical alert rings, even if the failure is repaired without you.`
      : `Every critical alert rings now, even if the failure is repaired without you. The watchdog can report such a failure quietly, and ring ${conditions}.`,
  )
  const ring = (await dialogue.confirm('Ring only when you are needed?', before !== 'critical'))
    ? 'when-needed'
    : 'critical'
  draft.set(RING_PATH, ring)
  // On ntfy, rings now have another priority than those that were tested so far.
  if (ring !== before) suggestRingingLater(session)
}

/** Adds and tests a channel or heartbeat, and only then removes the one that it replaces. */
async function replaceByName(session: SetupSession, name: string): Promise<void> {
  const channel = session.configuration().alerting.channels.find((each) => each.name === name)
  const isReplaced =
    channel === undefined
      ? await replaceHeartbeat(session, name)
      : await replaceChannel(session, channel, { isOptional: false, offersButtons: true })
  if (!isReplaced) throw new SetupAbortedError('no', `No new address was entered, so ${name} was not replaced.`)
}

async function replaceHeartbeat(session: SetupSession, name: string): Promise<boolean> {
  const added = await session.attempt(() => addHeartbeat(session))
  if (added.name === undefined || added.name === name) return false
  removeChannel(session, name, added.name)
  return true
}

type ReplaceOptions = { readonly isOptional: boolean; readonly offersButtons: boolean; readonly ntfyServer?: string }

/** Puts a new channel in the place of `old`, and proposes the same buttons. Returns false if the owner enters none. */
export async function replaceChannel(
  session: SetupSession,
  old: ChannelConfiguration,
  { isOptional, offersButtons, ntfyServer }: ReplaceOptions,
): Promise<boolean> {
  const namesBefore = session.configuration().alerting.channels.map(({ name }) => name)
  const added = await addChannel(session, isOptional, { offersButtons: false, ntfyServer })
  if (added.name === undefined || added.name === old.name) return false
  // The owner may have entered another of their channels, whose name a receiver can refer to.
  const keepsName = !namesBefore.includes(added.name) && isSameService(old, getChannel(session, added.name))
  if (keepsName) takeOverName(session, old.name, added.name)
  else removeChannel(session, old.name, added.name)
  const name = keepsName ? old.name : added.name
  if (offersButtons && added.mayHaveButtons) await offerButtons(session, name, old.buttons)
  if (old.buttons !== undefined && getChannel(session, name).buttons === undefined)
    session.dialogue.print('warning', `The old channel had buttons, and ${name} has none.`)
  return true
}

function isSameService(a: ChannelConfiguration, b: ChannelConfiguration): boolean {
  const [first, second] = [resolveChannel(a), resolveChannel(b)]
  return first.ok && second.ok && first.driver === second.driver
}

/** The successor was tested under a name of its own, because the old channel stays until that test has passed. */
function takeOverName({ draft, dialogue, rungChannels }: SetupSession, name: string, successor: string): void {
  removeNamedEntry(draft, ['channels'], name)
  const index = draft.entries(['channels']).findIndex((entry) => entry.name === successor)
  draft.set(['channels', index, 'name'], name)
  if (rungChannels.delete(successor)) rungChannels.add(name)
  dialogue.print('good', `The new channel replaces ${name}, and keeps its name.`)
}

/** Removes a channel or heartbeat. A `successor` takes the channel's place in the receivers and for the report. */
export function removeChannel(session: SetupSession, name: string, successor?: string): void {
  const { draft, dialogue } = session
  const { channels, heartbeats } = session.configuration().alerting
  requireConfigured(
    '--remove',
    name,
    [...channels, ...heartbeats].map((entry) => entry.name),
  )
  const isChannel = channels.some((channel) => channel.name === name)
  removeNamedEntry(draft, [isChannel ? 'channels' : 'heartbeats'], name)
  if (isChannel) replaceChannelReferences(session, name, successor)
  dialogue.print('good', successor === undefined ? `Removed ${name}.` : `${successor} replaces ${name}.`)
  if (successor !== undefined) return
  if (!isChannel) dialogue.print('plain', 'Pause its check at the service too, which will otherwise report a failure.')
  else if (channels.length === 1) dialogue.print('warning', 'No channel is left, so nobody will be notified.')
}

function replaceChannelReferences(session: SetupSession, name: string, successor: string | undefined): void {
  const { draft } = session
  for (const [index, receiver] of draft.entries(['alerts', 'receivers']).entries()) {
    const path = ['alerts', 'receivers', index, 'chain']
    const readChain = () => draft.get(path) as readonly unknown[]
    const replacement = readChain().flat().includes(successor) ? undefined : successor
    for (const step of readChain().keys()) replaceInList(draft, [...path, step], name, replacement)
    replaceInList(draft, path, name, replacement)
    draft.removeListEntries(path, (step) => Array.isArray(step) && step.length === 0)
    if (readChain().length > 0) continue
    const remedy = `Run \`${session.command(`setup notifications --replace ${name}`)}\`, or change the receiver in the file.`
    throw new SetupAbortedError('no', `${name} is the only channel of the receiver ${receiver.name}. ${remedy}`)
  }
  if (draft.get(['report', 'channel']) !== name) return
  if (successor === undefined) draft.remove(['report', 'channel'])
  else draft.set(['report', 'channel'], successor)
}

export function guessHeartbeatType({ hostname, pathname }: URL): 'healthchecks' | 'uptime-kuma' | 'url' {
  if (pathname.includes('/api/push/')) return 'uptime-kuma'
  return hostname === 'hc-ping.com' || (pathname.includes('/ping/') && TRAILING_UUID_PATTERN.test(pathname))
    ? 'healthchecks'
    : 'url'
}

async function addHeartbeat(session: SetupSession): Promise<SetupResult<{ name?: string }>> {
  const { dialogue } = session
  const message = 'Heartbeat ping URL (Enter to skip)'
  const address = (await dialogue.secret(message, { option: 'heartbeatFile', unattendedDefault: '' })).trim()
  if (address === '') {
    if (dialogue.canPrompt) dialogue.print('plain', 'No heartbeat was added.')
    return { ok: true }
  }
  const url = URL.parse(address)
  if (url === null || !/^https?:$/.test(url.protocol))
    return setupFailure('That is not a valid URL. It should begin with https://.')
  const type = guessHeartbeatType(url)
  const entry = { type, url: session.storeSecret('heartbeat-url', address) }
  const name = addEntry(session, 'heartbeats', type === 'url' ? 'heartbeat' : type, entry)
  const { heartbeats, alerts } = session.configuration().alerting
  const sender = await lookUpDriver(REGISTRIES.heartbeats, type).create(
    name,
    heartbeats.find((heartbeat) => heartbeat.name === name)?.settings,
  )
  const report = { isHealthy: true, reasons: [], sender: alerts.sender ?? hostname() }
  const result = await sender.send(report, AbortSignal.timeout(SEND_TIMEOUT_MS))
  if (!result.ok)
    return setupFailure(
      `The heartbeat was not accepted: ${stripFinalPeriod(result.sentence)}. Check the address.`,
      'unavailable',
    )
  dialogue.print('good', 'The first heartbeat was accepted. Set the service to expect one every minute.')
  return { ok: true, name }
}
