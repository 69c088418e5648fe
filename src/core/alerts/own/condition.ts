import type { AlertRecord, Judgement } from '../../alert-catalog/own-types.ts'
import { SHUT_DOWN_MS } from '../../cluster/clean-stops.ts'
import { OUTLET, operationOn } from '../../power/arbiter.ts'
import { isInHands } from '../../power/in-hands.ts'
import type { Draft } from '../../state/draft.ts'
import type { Verdict } from '../../state/features/evidence.ts'
import type { PowerOperation } from '../../state/features/power.ts'
import { feedsOf } from '../../state/initial.ts'
import type { DevicePolicy, HostPolicy } from '../../state/policy.ts'
import { policyIndex } from '../../state/policy-index.ts'
import { operationsIn } from '../../state/rows.ts'
import { sinceMs, sinceStartMs } from '../../state/since.ts'
import type { State } from '../../state/types.ts'
import { type At, reached } from '../../time.ts'

/** One alert with a begin and an end: when it holds, and its words. Words are made only when something is reported. */
export type Condition = {
  /** Whether anything that could end it has changed; while nothing has, a firing alert need not be judged again. */
  isTouched(before: State, after: State, subject: string): boolean
  judge(sight: Sight, subject: string, record: AlertRecord | undefined): Judgement
  /** One line, the same from its firing to its end. */
  summary(sight: Sight, subject: string): string
  /** Why it fires: what was seen, and what is being done about it. */
  why(sight: Sight, subject: string, record: AlertRecord): string
  /** How it ended. */
  end(sight: Sight, subject: string, record: AlertRecord): string
}

/** Of what only a word begins and ends, which is a change of its own row. */
export const byWord = (): boolean => false

/** `pve1`, or `outlet strip/3` for a target that is a bare outlet. */
export function nameOf(target: string): string {
  return target.startsWith(OUTLET) ? `outlet ${target.slice(OUTLET.length)}` : target
}

/** Of what was raised: it holds until somebody says that it does not. */
export function isRaised(record: AlertRecord | undefined): boolean {
  return record?.raised?.holds === true
}

export function wordOf(record: AlertRecord): string {
  return record.raised?.sentence ?? ''
}

/** The alert that reports each verdict. */
const ALERT_OF_VERDICT = { down: 'ProxmoxHostDown', wedged: 'ProxmoxHostWedged', unknown: 'ProxmoxHostUnknown' }

/** What alerts are judged by: the state at the end of a decision, and `before` it. */
export class Sight {
  readonly draft: Draft
  readonly before: State
  /** A start or a reload: what was judged before was judged by another policy, or by another process. */
  readonly isFreshStart: boolean

  constructor(draft: Draft, before: State, isFreshStart: boolean) {
    this.draft = draft
    this.before = before
    this.isFreshStart = isFreshStart
  }

  get state(): State {
    return this.draft.state
  }

  get now(): At {
    return this.draft.now
  }

  sinceMs(at: At): number {
    return sinceMs(this.draft.state, at, this.draft.now)
  }

  host(name: string): HostPolicy | undefined {
    return policyIndex(this.state.policy).host(name)
  }

  saysDead(name: string, verdict: Verdict): string | undefined {
    return verdict === 'up' || this.host(name) === undefined ? undefined : `${ALERT_OF_VERDICT[verdict]}/${name}`
  }

  device(name: string): DevicePolicy | undefined {
    return policyIndex(this.state.policy).device(name)
  }

  /** Somebody has taken the host into their hands: maintenance, an update, or an OFF on request. */
  isInHands(host: HostPolicy): boolean {
    return isInHands(this.state, host)
  }

  /** Its silence is our own doing: its power is cut by a power operation, or was until a moment ago. */
  isDownByUs(host: HostPolicy): boolean {
    return this.#isBooting(host) || this.#isSwitched(host)
  }

  /** It went down in good order, as its cluster or its journal reports: for a reboot, or for a while. */
  isStoppedInOrder(host: HostPolicy): boolean {
    const stop = feedsOf(this.state).peers[host.cluster]?.cleanStops[host.name]
    if (stop === undefined) return false
    return this.sinceMs(stop.at) < (stop.kind === 'rebooting' ? host.bootGraceMs : SHUT_DOWN_MS)
  }

  #isBooting(host: HostPolicy): boolean {
    const until = this.state.hosts[host.name]?.bootGraceUntil
    if (until === undefined || reached(until, this.now)) return false
    // From another boot and a clock that was set back: it may not last longer than from our own start.
    return until.bootId === this.now.bootId || sinceStartMs(this.state, this.now) < host.bootGraceMs
  }

  #isSwitched(host: HostPolicy): boolean {
    return operationsIn(this.state.intents).some(
      (operation) => operation.barrier !== 'checking' && (operation.target === host.name || switches(operation, host)),
    )
  }

  /** The live operation for a host or bare outlet. */
  operationFor(target: string): PowerOperation | undefined {
    return operationOn(this.state, target)
  }
}

function switches(operation: PowerOperation, host: HostPolicy): boolean {
  return operation.legs.some(({ ref }) =>
    host.levels.some((level) => level.some(({ device, outlet }) => device === ref.device && outlet === ref.outlet)),
  )
}
