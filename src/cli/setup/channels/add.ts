import { resolveChannel } from '../../../app/alerting/create-channels.ts'
import { parseChannelUrl } from '../../../app/alerting/url-notifier.ts'
import { proposeSettings } from '../../../app/setup/proposals.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { stripFinalPeriod } from '../../../core/format.ts'
import { type EmailSettings, emailDriver, toSmtpSettings } from '../../../drivers/channels/email/driver.ts'
import { type NtfySettings, ntfyDriver } from '../../../drivers/channels/ntfy/driver.ts'
import { type SetupResult, type SetupSession, setupFailure } from '../session.ts'
import { offerButtons } from './buttons.ts'
import { addEntry, buildChannelEntry } from './entry.ts'
import { type ChannelAnswer, ChannelForm } from './form.ts'
import { type NtfyAddress, toNtfyAddress } from './ntfy-address.ts'
import { confirmFirstRing, findRingAdvice, sendTestMessage } from './test-messages.ts'

/** `unencryptedAddress` is set if the test failed for want of TLS, and the channel may do without. */
type TestResult = SetupResult<{ name?: string }> & { readonly unencryptedAddress?: string }
type Attempt = { readonly answer: ChannelAnswer; readonly result: TestResult }

type AddOptions = { readonly offersButtons?: boolean; readonly ntfyServer?: string }

/**
 * Asks for a channel until one passes its test. Returns no name if the owner adds none. `mayHaveButtons` is false if
 * another program reads the channel's bot.
 */
export async function addChannel(
  session: SetupSession,
  isOptional: boolean,
  { offersButtons = true, ntfyServer }: AddOptions = {},
): Promise<{ readonly name?: string; readonly mayHaveButtons: boolean }> {
  const form = new ChannelForm(session.dialogue, { ntfyServer, ntfyAddresses: listNtfyAddresses(session) })
  let previous: Attempt | undefined
  if (session.dialogue.isAttended)
    session.dialogue.print('plain', 'A new channel is tested with a ring, so set your phone as you do at night.')
  const added = await session.attempt<{ name?: string }>(async () => {
    const answer = previous === undefined ? await form.ask(isOptional) : await askAfterFailure(session, form, previous)
    if (answer.address === '') return { ok: true }
    const result = await addAndTest(session, answer)
    previous = { answer, result }
    return result
  })
  const mayHaveButtons = !form.isBotShared
  if (offersButtons && added.name !== undefined && mayHaveButtons) await offerButtons(session, added.name)
  return { name: added.name, mayHaveButtons }
}

function listNtfyAddresses(session: SetupSession): NtfyAddress[] {
  return session.configuration().alerting.channels.flatMap((channel) => {
    const resolved = resolveChannel(channel)
    return resolved.ok && resolved.driver === ntfyDriver ? toNtfyAddress(resolved.settings as NtfySettings) : []
  })
}

async function askAfterFailure(
  { dialogue }: SetupSession,
  form: ChannelForm,
  { answer, result }: Attempt,
): Promise<ChannelAnswer> {
  const { unencryptedAddress } = result
  const withoutTls = {
    value: 'unencrypted',
    label: 'Send mail without TLS',
    hint: 'for a relay on a network that you trust',
  } as const
  const choice = await dialogue.select('What next?', [
    { value: 'retry', label: 'Try again' },
    { value: 'edit', label: 'Change my answers' },
    ...(unencryptedAddress === undefined ? [] : [withoutTls]),
    { value: 'other', label: 'Choose another channel, or none' },
  ])
  if (choice === 'edit') return form.edit()
  if (choice === 'other') return form.ask(true)
  return choice === 'unencrypted' && unencryptedAddress !== undefined ? { address: unencryptedAddress } : answer
}

async function addAndTest(session: SetupSession, answer: ChannelAnswer): Promise<TestResult> {
  const { dialogue } = session
  const built = buildChannelEntry(session, answer)
  if (!built.ok) return built
  const isFirst = session.configuration().alerting.channels.length === 0
  const name = addEntry(session, 'channels', built.name, built.entry)
  // These settings come before the test, because they decide how loud a ring is.
  if (isFirst) proposeSettings(session.draft, 'first-channel', { host: session.localHostName })
  const ringAdvice = await findRingAdvice(session, name)
  const outcome = await sendTestMessage(session, name, { ring: ringAdvice !== undefined })
  if (!outcome.ok) {
    const remedy = outcome.code === 'tls' ? findMailTlsRemedy(session, answer) : undefined
    const sentence = `The test message was not accepted: ${stripFinalPeriod(outcome.sentence)}. ${remedy?.advice ?? 'Check the address.'}`
    return { ...setupFailure(sentence, 'unavailable'), unencryptedAddress: remedy?.unencryptedAddress }
  }
  if (!dialogue.canPrompt) dialogue.print('good', `${name} accepted a test message.`)
  const hasArrived =
    ringAdvice === undefined
      ? await dialogue.confirm('A test message was sent. Did it arrive?', true, { unattendedDefault: true })
      : await confirmFirstRing(session, name, ringAdvice)
  return hasArrived
    ? { ok: true, name }
    : setupFailure('The message may have gone to a different channel. Check it, or try another channel.')
}

/** Says what to do about a mail server whose STARTTLS has failed. Returns undefined for any other channel. */
function findMailTlsRemedy(
  { dialogue }: SetupSession,
  { address }: ChannelAnswer,
): { readonly advice: string; readonly unencryptedAddress?: string } | undefined {
  const parsed = parseChannelUrl(new InMemorySecret(address))
  if (!parsed.ok || parsed.driver.type !== emailDriver.type) return undefined
  const { security, port, user } = toSmtpSettings(parsed.settings as EmailSettings)
  if (security !== 'starttls') return undefined
  if (user !== undefined)
    return {
      advice:
        'A password is only sent over TLS. Check the server and its port, or leave out the login if it is a relay that needs none.',
    }
  if (!dialogue.canPrompt)
    return { advice: 'For a relay without TLS, name its port in the URL, and add &security=none.' }
  const url = new URL(address)
  // The default port depends on the security mode, so the one that has answered is written down.
  url.port = String(port)
  url.searchParams.set('security', 'none')
  return { advice: 'Check the server and its port, or send without TLS.', unencryptedAddress: url.href }
}
