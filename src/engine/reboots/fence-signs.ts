import type { FenceSign, LiveSigns } from '../../core/reboots/live.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { NodeKey } from '../../ports/journal-tails.ts'
import type { RebootReporting } from './parts.ts'

/** From a warning until the reset at the latest: a lost lock leads to it within some 80 s. */
const OVER_MS = 150_000

/** What a living node's journal said that is about to happen, reported once as it begins and once as it is over. */
export class FenceSigns {
  readonly #node: NodeKey
  readonly #clock: Clock
  readonly #reporting: RebootReporting
  readonly #host: () => string | undefined
  #since: At | undefined
  #isCertain = false
  #sentence = ''
  #stop: string | undefined

  constructor(node: NodeKey, clock: Clock, reporting: RebootReporting, host: () => string | undefined) {
    this.#node = node
    this.#clock = clock
    this.#reporting = reporting
    this.#host = host
  }

  start(): void {
    this.#reporting.fence(this.#node, this.#host(), false, `${this.#node.node}: no sign of fencing so far.`)
  }

  /** `lrmHolds`: whether its LRM holds a watchdog, as far as that is known. */
  take({ fence, fenceOver, muxRestarted, stop }: LiveSigns, lrmHolds?: boolean): void {
    if (muxRestarted === true) this.#isCertain = false
    if (fence !== undefined && !(fence.ofActiveLrm === true && lrmHolds === false)) this.#begin(fence)
    else if (fenceOver === true && !this.#isCertain) this.#end(`${this.#node.node}: HA is feeding its watchdog again.`)
    if (stop === undefined || stop.kind === this.#stop) return
    this.#stop = stop.kind
    this.#reporting.cleanStop(this.#node, this.#host(), stop.kind, this.#clock.now())
  }

  /** Its peers heard its goodbye: a stop that its own journal may have had no time to report. */
  left(): void {
    if (this.#reporting.stopOver === undefined || this.#stop !== undefined) return
    this.#stop = 'left'
    this.#reporting.cleanStop(this.#node, this.#host(), 'shut-down', this.#clock.now(), true)
  }

  /** It is a member again. */
  joined(): void {
    if (this.#stop !== 'left') return
    this.#stop = undefined
    this.#reporting.stopOver?.(this.#node, this.#host())
  }

  /** What is due by the clock alone. */
  tick(): void {
    if (this.#since === undefined || elapsedMs(this.#since, this.#clock.now()) <= OVER_MS) return
    this.#end(`${this.#node.node}: its watchdog did not reset it.`)
  }

  /** It has rebooted: what was about to happen has happened. */
  began(): void {
    this.#stop = undefined
    this.#end(`${this.#node.node} was reset.`)
  }

  #begin({ sentence, isCertain }: FenceSign): void {
    // What HA says after it is too late ends nothing, and begins nothing either.
    if (this.#isCertain && isCertain !== true) return
    this.#isCertain = isCertain === true
    this.#since = this.#clock.now()
    if (sentence === this.#sentence) return
    this.#sentence = sentence
    this.#reporting.fence(this.#node, this.#host(), true, sentence)
  }

  #end(sentence: string): void {
    if (this.#since === undefined) return
    this.#since = undefined
    this.#isCertain = false
    this.#sentence = ''
    this.#reporting.fence(this.#node, this.#host(), false, sentence)
  }
}
