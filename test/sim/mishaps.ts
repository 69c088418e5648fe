import type { CommandOp } from '../../src/core/state/features/power.ts'

/**
 * The ways in which one message to a device can go wrong.
 * - `lost`: it never arrives, and the caller sees a timeout.
 * - `late`: the caller sees a timeout, and it takes effect `ms` after it was sent.
 * - `slow`: it takes effect and is acknowledged `ms` after it was sent, unless it is aborted before.
 * - `doubled`: it works, and takes effect again `ms` after it was sent.
 * - `not-applied`: it is acknowledged and read back as requested, but the relay does not move.
 * - `unread`: it works, but the state cannot be read back.
 * - `misread`: the reading is off, regardless of the real state.
 * - `refused`: the device rejects it.
 * - `other-identity`: a different device responds this one time.
 */
export type MishapKind =
  'lost' | 'late' | 'slow' | 'doubled' | 'not-applied' | 'unread' | 'misread' | 'refused' | 'other-identity'

export type Mishap = {
  readonly kind: MishapKind
  readonly op: CommandOp
  readonly device?: string
  readonly ms?: number
  /** The number of matching messages that pass unharmed first. */
  readonly skip?: number
  /** The number of messages that are affected. The default is 1. */
  readonly times?: number
}

type Pending = { readonly fault: Mishap; skip: number; times: number }

export class Mishaps {
  #pending: Pending[] = []

  add(fault: Mishap): void {
    this.#pending.push({ fault, skip: fault.skip ?? 0, times: fault.times ?? 1 })
  }

  clear(): void {
    this.#pending = []
  }

  take(device: string, op: CommandOp): Mishap | undefined {
    if (this.#pending.length === 0) return undefined
    for (const pending of this.#pending) {
      const { fault } = pending
      if (fault.op !== op || (fault.device !== undefined && fault.device !== device)) continue
      if (pending.skip > 0) {
        pending.skip -= 1
        continue
      }
      pending.times -= 1
      if (pending.times <= 0) this.#pending = this.#pending.filter((each) => each !== pending)
      return fault
    }
    return undefined
  }
}
