import type { HeartbeatOutcome, HeartbeatReport, HeartbeatSender } from '../../../../ports/heartbeat.ts'
import type { ManualClock } from '../../../testing/manual-clock.ts'

export type RecordedHeartbeat = {
  readonly kind: 'start' | 'beat'
  readonly well: boolean
  readonly reasons: readonly string[]
  readonly atMs: number
}

/** A fake heartbeat service that records every call and responds as the test specifies. */
export class FakeSender implements HeartbeatSender {
  readonly name: string
  readonly type = 'fake'
  readonly messages: RecordedHeartbeat[] = []
  readonly #clock: ManualClock
  callsInFlight = 0
  max = 0
  answer: (report: HeartbeatReport, signal: AbortSignal) => Promise<HeartbeatOutcome> = async () => ({ ok: true })

  constructor(name: string, clock: ManualClock) {
    this.name = name
    this.#clock = clock
  }

  beat(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return this.#recordCall('beat', report, signal)
  }

  start(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome> {
    return this.#recordCall('start', report, signal)
  }

  async #recordCall(
    kind: RecordedHeartbeat['kind'],
    report: HeartbeatReport,
    signal: AbortSignal,
  ): Promise<HeartbeatOutcome> {
    const { well, reasons } = report
    this.messages.push({ kind, well, reasons, atMs: this.#clock.now().monoMs })
    this.callsInFlight += 1
    this.max = Math.max(this.max, this.callsInFlight)
    try {
      return await this.answer(report, signal)
    } finally {
      this.callsInFlight -= 1
    }
  }
}
