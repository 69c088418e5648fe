import { resolveChannel } from '../../../app/alerting/create-channels.ts'
import type { ChannelConfiguration } from '../../../config/alerting.ts'
import { type NtfySettings, ntfyDriver } from '../../../drivers/channels/ntfy/driver.ts'
import { addChannel } from '../channels/add.ts'
import { canHaveButtons, describeButtons, offerButtons } from '../channels/buttons.ts'
import { askForHeartbeat, askWhenToRing, replaceChannel } from '../notifications.ts'
import { chooseQuietHours, describeQuietHours } from '../quiet-hours.ts'
import type { SetupSession } from '../session.ts'
import { askAsStep, chooseAction, describeNames, listReplacements, type MenuEntry } from './entry.ts'

const NO_BUTTONS = 'only ntfy and Telegram have them'

export const ALERT_ENTRIES: readonly MenuEntry[] = [
  {
    title: 'Where alerts go',
    describe: (session) => (hasChannel(session) ? describeNames(listChannels(session)) : 'nowhere'),
    ask: changeChannels,
  },
  {
    title: 'A second channel',
    describe: (session) => (listChannels(session).length === 1 ? 'none' : undefined),
    ask: addFurtherChannel,
  },
  {
    title: 'Buttons on the phone',
    describe(session) {
      if (!hasChannel(session)) return undefined
      const modes = new Set(listChannels(session).filter(canHaveButtons).map(describeButtons))
      return modes.size === 0 ? NO_BUTTONS : [...modes].join('; ')
    },
    ask: changeButtons,
  },
  {
    title: 'When it rings',
    describe(session) {
      if (!hasChannel(session)) return undefined
      const { ring } = session.configuration().alerting.alerts
      return ring === 'critical' ? 'for every critical alert' : 'only when you are needed'
    },
    ask: askWhenToRing,
  },
  {
    title: 'Quiet hours',
    describe: (session) => (hasChannel(session) ? describeQuietHours(session) : undefined),
    ask: chooseQuietHours,
  },
  {
    title: 'A heartbeat monitor',
    describe: (session) => describeNames(session.configuration().alerting.heartbeats),
    ask: (session) =>
      chooseAction(session, [
        ...listReplacements('notifications', session.configuration().alerting.heartbeats),
        { label: 'Add another one', ask: askForHeartbeat },
      ]),
  },
]

const listChannels = (session: SetupSession) => session.configuration().alerting.channels
const hasChannel = (session: SetupSession) => listChannels(session).length > 0

async function changeChannels(session: SetupSession) {
  const channels = listChannels(session)
  const [only, second] = channels
  if (only === undefined) return { step: 'notifications' } as const
  if (second === undefined) return swapChannel(session, only)
  return chooseAction(session, [
    ...channels.flatMap((channel) => [
      { label: `Replace ${channel.name}`, ask: () => swapChannel(session, channel) },
      { label: `Remove ${channel.name}`, ask: askAsStep('notifications', { remove: channel.name }) },
    ]),
    { label: 'Add another one', ask: addFurtherChannel },
  ])
}

/** Buttons have their own entry, so they are asked about only if the owner would otherwise lose them. */
async function swapChannel(session: SetupSession, channel: ChannelConfiguration): Promise<undefined> {
  const { dialogue } = session
  dialogue.print('plain', `The channel that you enter replaces ${channel.name}, once its test has arrived.`)
  await replaceChannel(session, channel, {
    isOptional: true,
    offersButtons: channel.buttons !== undefined,
    ntfyServer: findNtfyServer(channel),
  })
}

function findNtfyServer(channel: ChannelConfiguration): string | undefined {
  const resolved = resolveChannel(channel)
  return resolved.ok && resolved.driver === ntfyDriver ? (resolved.settings as NtfySettings).server : undefined
}

async function addFurtherChannel(session: SetupSession): Promise<void> {
  await addChannel(session, true, { offersButtons: false })
}

async function changeButtons(session: SetupSession) {
  const channels = listChannels(session).filter(canHaveButtons)
  if (channels.length === 0) {
    session.dialogue.print('plain', 'Only ntfy and Telegram have buttons. Choose one of them under "Where alerts go".')
    return undefined
  }
  const actions = channels.map((channel) => ({
    label: `Change the buttons of ${channel.name}`,
    hint: describeButtons(channel),
    ask: () => offerButtons(session, channel.name),
  }))
  return chooseAction(session, actions)
}
