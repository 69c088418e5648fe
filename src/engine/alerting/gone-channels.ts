import type { Clock } from '../../ports/clock.ts'
import type { Notifier } from '../../ports/notifier.ts'
import { bury } from './bury.ts'
import { callNotifier } from './call-notifier.ts'
import { canaryMessage } from './canary-message.ts'
import type { Ledger } from './ledger.ts'
import type { Work } from './work.ts'

const MAX_BURIED = 50
const MAX_FIRING = 1_000

/**
 * The last calls of a channel that is taken out of the configuration: what it would go on with by itself, such as a
 * message that is repeated until somebody acknowledges it, could be ended by nobody later.
 */
export async function takeBackAll(
  notifier: Notifier,
  { ledger, clock }: { readonly ledger: Ledger; readonly clock: Clock },
  stop: AbortSignal,
): Promise<void> {
  if (notifier.edits !== 'end') return
  const open = ledger.run((work) => ({
    refs: forgetOpen(work, notifier.name),
    // Nothing of it is shown.
    message: canaryMessage('test', 'gone', work.setup, work.nowMs),
  }))
  if (!open.ok) return
  const { refs, message } = open.value
  for (const edit of refs) await callNotifier(notifier, { message, plain: true, edit, update: true }, clock, stop)
}

function forgetOpen({ rows }: Work, channel: string): readonly string[] {
  const refs: string[] = []
  for (const { id } of rows.firingIncidents(0, MAX_FIRING)) {
    for (let shown = rows.messageOf(channel, id); shown !== undefined; shown = rows.messageOf(channel, id)) {
      refs.push(shown.ref)
      rows.forgetMessage(channel, shown.ref)
    }
  }
  return refs
}

/** Channels that are not configured any more: what waited for them goes on to the next step, or to the dead letters. */
export class GoneChannels {
  readonly #names = new Set<string>()

  add(channel: string): void {
    this.#names.add(channel)
  }

  /** It is configured again. */
  back(channel: string): void {
    this.#names.delete(channel)
  }

  /** Answers whether more may be left. */
  clear(work: Work): boolean {
    const [channel] = this.#names
    if (channel === undefined) return false
    for (let count = 0; count < MAX_BURIED; count += 1) {
      const delivery = work.rows.nextDelivery(channel, Number.MAX_SAFE_INTEGER)
      if (delivery === undefined) {
        work.after(() => this.#names.delete(channel))
        break
      }
      bury(work, delivery, 'channel-gone', `The channel ${channel} is not configured any more.`)
    }
    return true
  }
}
