import { findButtonProblem, inspectButtons, resolveChannel } from '../../../app/alerting/create-channels.ts'
import type { ChannelConfiguration } from '../../../config/alerting.ts'
import { URL_CHANNEL_TYPE } from '../../../config/schema/channels.ts'
import type { Secret } from '../../../config/secret.ts'
import { formatList, stripFinalPeriod } from '../../../core/format.ts'
import type { Result } from '../../../core/result.ts'
import { type NtfySettings, ntfyDriver } from '../../../drivers/channels/ntfy/driver.ts'
import { generateTopic, isGeneratedTopic, tryRevealTopic } from '../../../drivers/channels/ntfy/topics.ts'
import type { PrivacyResult } from '../../../ports/buttons.ts'
import { describeHomeServer } from '../../button-notes.ts'
import type { SetupSession } from '../session.ts'
import { helpSubscribe } from './subscribe.ts'
import { getChannel, openChannel, SEND_TIMEOUT_MS } from './test-messages.ts'
import { awaitTestPress } from './test-press.ts'

const WHO_CAN_PRESS: Readonly<Record<string, string>> = {
  ntfy: 'Whoever can read the topic can press them. A topic that could be guessed is therefore replaced by a random one.',
  telegram:
    'Only this chat can press them, and in a group only the channel’s `users`. They need a bot that no other program uses, such as Home Assistant.',
}

const MODE_CHOICES = [
  { value: 'none', label: 'None' },
  { value: 'acknowledge', label: 'Acknowledge', hint: 'ends the reminders, or cancels a restart' },
  {
    value: 'repair',
    label: 'Acknowledge and repair',
    hint: 'also starts, restarts or resets the failed guest; needs VM.PowerMgmt',
  },
] as const

export function canHaveButtons(channel: ChannelConfiguration): boolean {
  const resolved = resolveChannel(channel)
  return resolved.ok && resolved.driver.findButtonProblem !== undefined
}

export function describeButtons({ buttons }: ChannelConfiguration): string {
  return (MODE_CHOICES.find(({ value }) => value === buttons) ?? MODE_CHOICES[0]).label.toLowerCase()
}

/**
 * Offers buttons if the channel's service has them, and proposes its present ones unless `proposed` is given. The channel
 * is changed only if a test press arrives.
 */
export async function offerButtons(
  session: SetupSession,
  name: string,
  proposed?: ChannelConfiguration['buttons'],
): Promise<void> {
  const { dialogue, draft } = session
  const channel = getChannel(session, name)
  const resolved = resolveChannel(channel)
  const index = draft.entries(['channels']).findIndex((entry) => entry.name === name)
  if (!dialogue.isAttended || index < 0 || !resolved.ok || !canHaveButtons(channel)) return
  const { driver, settings } = resolved
  dialogue.print(
    'plain',
    `A ring can have buttons that work away from home, and never switch power. ${WHO_CAN_PRESS[driver.type]}`,
  )
  const present = channel.buttons ?? 'none'
  const conflict = describeSharedBot(session, name)
  const before = await checkButtons(session, name)
  if (conflict !== undefined) dialogue.print('warning', `Buttons are on for ${conflict}`)
  else if (!before.ok) {
    const verdict = before.isUnknown ? 'may or may not work' : 'would fail'
    dialogue.print('warning', `The buttons of ${name} ${verdict}: ${stripFinalPeriod(before.sentence)}.`)
  }
  const mode = await dialogue.select(`Which buttons should ${name} have?`, MODE_CHOICES, {
    initialValue: proposed ?? present,
  })
  if (mode === present && (before.ok || before.isUnknown)) return hintAtHomeServer(session, name)
  if (mode === 'none') return draft.remove(['channels', index, 'buttons'])
  if (conflict !== undefined)
    return dialogue.print('warning', `${name} was not changed, so buttons are still on for ${conflict}`)

  const undo = session.checkpoint()
  draft.set(['channels', index, 'buttons'], mode)
  const chosen: Result =
    driver === ntfyDriver ? await chooseTopics(session, { name, index }, settings as NtfySettings) : { ok: true }
  const tested = chosen.ok ? await testButtons(session, name) : chosen
  if (tested.ok) return dialogue.print('good', 'Your press has arrived.')
  undo()
  const outcome = present === 'none' ? 'set up' : 'changed'
  dialogue.print(
    'warning',
    `The buttons were not ${outcome}: ${stripFinalPeriod(tested.sentence)}. ${name} rings where it did before. To try again, run: ${session.command('setup notifications')}`,
  )
}

async function testButtons(session: SetupSession, name: string): Promise<Result> {
  hintAtHomeServer(session, name)
  const checked = await checkButtons(session, name)
  return checked.ok ? awaitTestPress(session, name) : checked
}

/** Lists the channels that have buttons on this channel's bot, including itself. */
function listBotReaders(session: SetupSession, name: string): string[] {
  const { bot } = inspectButtons(getChannel(session, name))
  if (bot === undefined) return []
  const { channels } = session.configuration().alerting
  return channels.filter((channel) => inspectButtons(channel).bot === bot).map((channel) => channel.name)
}

/** If several channels have buttons on this channel's bot, names them and says what to do. */
function describeSharedBot(session: SetupSession, name: string): string | undefined {
  const names = listBotReaders(session, name)
  if (names.length < 2) return undefined
  return `${formatList(names)}, which use the same bot. A bot has one reader, so their buttons would stop working at the first ring. In \`${session.command('setup notifications')}\`, choose "None" for all but one of them. Or list all the chats in one channel, and remove the rest.`
}

/** Fails if a press on one of the channel's buttons would not be read or would be refused, or if that is not known. */
async function checkButtons(session: SetupSession, name: string): Promise<PrivacyResult> {
  const channel = getChannel(session, name)
  const rival = listBotReaders(session, name).find((other) => other !== name)
  if (rival !== undefined) {
    const sentence = `${rival} has buttons on the same bot, and a bot has one reader; give each channel its own bot, or list all the chats in one channel`
    return { ok: false, sentence }
  }
  const problem = findButtonProblem(channel)
  if (problem !== undefined) return { ok: false, sentence: problem }
  return channel.buttons === undefined ? { ok: true } : checkPrivacy(session, name)
}

function hintAtHomeServer(session: SetupSession, name: string): void {
  const hint = describeHomeServer(getChannel(session, name))
  if (hint !== undefined) session.dialogue.print('plain', hint)
}

type Entry = { readonly name: string; readonly index: number }

/** Replaces the topics that the buttons cannot use. Fails if it is not known whether the owner's topic is protected. */
async function chooseTopics(session: SetupSession, entry: Entry, settings: NtfySettings): Promise<Result> {
  const { dialogue } = session
  const { server, token, username } = settings
  const answerTopic = isGeneratedTopic(tryRevealTopic(settings.answerTopic) ?? '') ? undefined : generateTopic()
  if (answerTopic !== undefined) setTopic(session, entry, 'answerTopic', answerTopic)
  const privacy = await checkPrivacy(session, entry.name)
  if (!privacy.ok && privacy.isUnknown) return privacy
  if (answerTopic !== undefined && (token ?? username) !== undefined) {
    dialogue.print('plain', 'A button carries no login. If your server is closed, run this there before you press:')
    dialogue.print(
      'copy',
      `ntfy access everyone ${answerTopic} write-only\nntfy access ${username ?? 'USER'} ${answerTopic} read-only`,
    )
  }
  if (privacy.ok) return privacy
  const topic = generateTopic()
  setTopic(session, entry, 'topic', topic)
  await helpSubscribe(dialogue, server, topic)
  return { ok: true }
}

async function checkPrivacy(session: SetupSession, name: string): Promise<PrivacyResult> {
  const { notifier } = await openChannel(session, name)
  const result = await notifier.presses?.checkPrivacy(AbortSignal.timeout(SEND_TIMEOUT_MS))
  await notifier.close()
  return result ?? { ok: false, sentence: 'the channel cannot receive presses', isUnknown: true }
}

function setTopic(session: SetupSession, { name, index }: Entry, key: 'topic' | 'answerTopic', topic: string): void {
  const { type, settings } = getChannel(session, name)
  if (type !== URL_CHANNEL_TYPE) {
    const file = key === 'topic' ? 'ntfy-topic' : 'ntfy-answer-topic'
    return session.draft.set(['channels', index, key], session.storeSecret(file, topic))
  }
  const url = new URL((settings as { url: Secret }).url.reveal())
  if (key === 'topic') url.pathname = topic
  else url.searchParams.set('answertopic', topic)
  session.draft.set(['channels', index, 'url'], session.storeSecret('ntfy-url', url.href))
}
