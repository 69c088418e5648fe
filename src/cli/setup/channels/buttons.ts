import { findButtonProblem, inspectButtons, resolveChannel } from '../../../app/alerting/create-channels.ts'
import { URL_CHANNEL_TYPE } from '../../../config/schema/channels.ts'
import type { Secret } from '../../../config/secret.ts'
import type { ButtonMode } from '../../../core/alerts/policy.ts'
import { stripFinalPeriod } from '../../../core/format.ts'
import type { Result } from '../../../core/result.ts'
import { type NtfySettings, ntfyDriver } from '../../../drivers/channels/ntfy/driver.ts'
import { generateTopic, isGeneratedTopic, tryRevealTopic } from '../../../drivers/channels/ntfy/topics.ts'
import { describeHomeServer } from '../../button-notes.ts'
import type { SetupSession } from '../session.ts'
import { helpSubscribe } from './subscribe.ts'
import { getChannel, openChannel, SEND_TIMEOUT_MS } from './test-messages.ts'
import { awaitTestPress } from './test-press.ts'

const WHO_CAN_PRESS: Readonly<Record<string, string>> = {
  ntfy: 'Whoever can read the topic can press them. For repairs, a topic without a login is therefore replaced by a random one.',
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

/** Offers buttons if the channel's service has them. The channel is changed only if a test press arrives. */
export async function offerButtons(session: SetupSession, name: string): Promise<void> {
  const { dialogue, draft } = session
  const channel = getChannel(session, name)
  const resolved = resolveChannel(channel)
  const index = draft.entries(['channels']).findIndex((entry) => entry.name === name)
  if (!dialogue.isAttended || index < 0 || !resolved.ok || resolved.driver.findButtonProblem === undefined) return
  const { driver, settings } = resolved
  dialogue.print(
    'plain',
    `A ring can have buttons that work away from home, and never switch power. ${WHO_CAN_PRESS[driver.type]}`,
  )
  const initialValue = channel.buttons ?? 'none'
  const oldProblem = await findProblem(session, name)
  if (oldProblem !== undefined)
    dialogue.print('warning', `The buttons of ${name} would fail: ${stripFinalPeriod(oldProblem)}.`)
  const mode = await dialogue.select(`Which buttons should ${name} have?`, MODE_CHOICES, { initialValue })
  if (mode === initialValue && oldProblem === undefined) return hintAtHomeServer(session, name)
  if (mode === 'none') return draft.remove(['channels', index, 'buttons'])

  const undo = session.checkpoint()
  draft.set(['channels', index, 'buttons'], mode)
  if (driver === ntfyDriver) await chooseTopics(session, { name, index }, settings as NtfySettings, mode)
  hintAtHomeServer(session, name)
  const problem = await findProblem(session, name)
  const tested: Result = problem === undefined ? await awaitTestPress(session, name) : { ok: false, sentence: problem }
  if (tested.ok) return dialogue.print('good', 'Your press has arrived.')
  undo()
  dialogue.print(
    'warning',
    `The buttons were not set up: ${stripFinalPeriod(tested.sentence)}. ${name} rings where it did before. To try again, run: ${session.command('setup notifications')}`,
  )
}

/** Says why a press on one of the channel's buttons would not be read, or would be refused. */
async function findProblem(session: SetupSession, name: string): Promise<string | undefined> {
  const channel = getChannel(session, name)
  const { bot, remedyProblem } = inspectButtons(channel)
  const others = session.configuration().alerting.channels.filter((other) => other.name !== name)
  const rival = bot === undefined ? undefined : others.find((other) => inspectButtons(other).bot === bot)
  if (rival !== undefined)
    return `${rival.name} has buttons on the same bot, and a bot has one reader; give each channel its own bot, or list all the chats in one channel`
  const problem = findButtonProblem(channel) ?? remedyProblem
  if (problem !== undefined || channel.buttons !== 'repair') return problem
  const privacy = await checkPrivacy(session, name)
  return privacy.ok ? undefined : privacy.sentence
}

function hintAtHomeServer(session: SetupSession, name: string): void {
  const hint = describeHomeServer(getChannel(session, name))
  if (hint !== undefined) session.dialogue.print('plain', hint)
}

type Entry = { readonly name: string; readonly index: number }

async function chooseTopics(session: SetupSession, entry: Entry, settings: NtfySettings, mode: ButtonMode) {
  const { dialogue } = session
  const { server, token, username } = settings
  if (!isGeneratedTopic(tryRevealTopic(settings.answerTopic) ?? '')) {
    const topic = generateTopic()
    setTopic(session, entry, 'answerTopic', topic)
    if ((token ?? username) !== undefined) {
      dialogue.print('plain', 'A button carries no login. If your server is closed, run this there before you press:')
      dialogue.print(
        'copy',
        `ntfy access everyone ${topic} write-only\nntfy access ${username ?? 'USER'} ${topic} read-only`,
      )
    }
  }
  if (mode !== 'repair' || (await checkPrivacy(session, entry.name)).ok) return
  const topic = generateTopic()
  setTopic(session, entry, 'topic', topic)
  await helpSubscribe(dialogue, server, topic)
}

async function checkPrivacy(session: SetupSession, name: string): Promise<Result> {
  const { notifier } = await openChannel(session, name)
  const result = await notifier.presses?.checkPrivacy(AbortSignal.timeout(SEND_TIMEOUT_MS))
  await notifier.close()
  return result ?? { ok: false, sentence: 'the channel cannot receive presses' }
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
