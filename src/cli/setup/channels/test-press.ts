import { randomBytes } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import type { Result } from '../../../core/result.ts'
import { BUTTON_KEY_BYTES, type PressReader } from '../../../ports/buttons.ts'
import type { SetupSession } from '../session.ts'
import { buildTestRing, openChannel, SEND_TIMEOUT_MS } from './test-messages.ts'

/** Sends a ring with a button, and waits until the owner presses that or gives up. */
export async function awaitTestPress(session: SetupSession, name: string): Promise<Result> {
  const { notifier } = await openChannel(session, name)
  try {
    const { presses } = notifier
    if (presses === undefined) return { ok: false, sentence: 'the channel cannot receive presses' }
    const key = randomBytes(BUTTON_KEY_BYTES).toString('hex')
    const message = { ...buildTestRing(session), title: 'Press the button to finish the setup' }
    const request = { message, isPlainText: false, buttons: [{ label: 'Test', key }] }
    const sent = await notifier.send(request, AbortSignal.timeout(SEND_TIMEOUT_MS))
    if (!sent.ok) return sent
    let readError: string | undefined
    const pressed = await session.dialogue.waitFor('Press "Test" in the ring on your phone', (signal) =>
      readUntilPressed(presses, key, signal, (sentence) => {
        readError = sentence
      }),
    )
    return pressed ?? { ok: false, sentence: readError ?? 'no press has arrived' }
  } finally {
    await notifier.close()
  }
}

/** A failed read is repeated, because the owner may still be granting access on their server. */
async function readUntilPressed(
  reader: PressReader,
  key: string,
  signal: AbortSignal,
  onRead: (error: string | undefined) => void,
): Promise<Result | undefined> {
  for (;;) {
    const result = await reader.read(signal)
    if (signal.aborted) return undefined
    if (!result.ok && result.isFinal) return result
    onRead(result.ok ? undefined : result.sentence)
    const press = result.ok ? result.presses.find((each) => each.key === key) : undefined
    if (press !== undefined) {
      await press.confirmReceipt(signal)
      await press.answer('The buttons work.', signal)
      return { ok: true }
    }
    await setTimeout(reader.minIntervalMs, undefined, { signal }).catch(() => {})
  }
}
