import type { AlertRecord, ConditionResult, ObservedAlert } from '../../alert-catalog/built-in-types.ts'
import { toRecordKey } from '../../alert-catalog/names.ts'
import { type AlertText, toFindingText } from '../../alert-catalog/text.ts'
import { CLEAN_SHUTDOWN_GRACE_MS } from '../../cluster/clean-stops.ts'
import { findTargetOperation, OUTLET_PREFIX } from '../../power/arbiter.ts'
import { isManagedElsewhere } from '../../power/managed-elsewhere.ts'
import { getPresence } from '../../power/presence/presence.ts'
import type { Draft } from '../../state/draft.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { Verdict } from '../../state/features/evidence.ts'
import type { PowerOperation } from '../../state/features/power.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import type { DevicePolicy, HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import { listOperations } from '../../state/rows.ts'
import { findOnlyNode } from '../../state/single-node.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { formatWords, type Words } from '../../words.ts'

/**
 * Defines when an alert fires and how it is described. The summary and description are built only when the alert is
 * reported.
 */
export type Condition = {
  /**
   * Reports whether the state has changed in a way that could resolve the alert. If it returns false, `evaluate` is
   * skipped for a firing alert.
   */
  hasInputChanged(before: State, after: State, subject: string): boolean
  evaluate(context: AlertContext, subject: string, record: AlertRecord | undefined): ConditionResult
  /** Returns the one-line summary, which stays the same until the alert resolves. */
  summary(context: AlertContext, subject: string, record: AlertRecord): string
  /** Describes why the alert fires and what is being done about it. */
  describe(context: AlertContext, subject: string, record: AlertRecord): Words | AlertText
  /** Reports whether `describe` applies to the present state. By default, it does while the condition holds. */
  canDescribe?(context: AlertContext, subject: string): boolean
  /** Set if `describe` quotes an event of the decision in which the alert fires, so that it cannot be called later. */
  readonly quotesEvent?: true
  /** Reports whether availability is at stake now, although the alert declares a lesser stake. */
  isDisruptive?(context: AlertContext, subject: string): boolean
  /** Reports whether only a protection is at stake now, although the alert declares more. */
  isPrecaution?(state: State, subject: string): boolean
  /** Describes how the alert ended. */
  describeResolution(context: AlertContext, subject: string, record: AlertRecord): Words
  /** Replaces the usual message for a result of `ended`, which says that the subject is no longer configured. */
  describeEnd?(subject: string): string
}

/** Returns a display name such as `pve1`, or `outlet strip/3` for an outlet without a host. */
export function targetDisplayName(target: string): string {
  return target.startsWith(OUTLET_PREFIX) ? `outlet ${target.slice(OUTLET_PREFIX.length)}` : target
}

/** Reports whether an alert has been raised explicitly and not yet cleared. */
export function isRaised(record: AlertRecord | undefined): boolean {
  return record?.raised?.holds === true
}

export function getRaisedAlertDescription(record: AlertRecord): string {
  return formatWords(record.raised?.sentence ?? '')
}

/**
 * Builds a condition that `raiseAlert` sets to true and `clearAlert` sets to false. `resolution` is the message to use
 * if `clearAlert` does not provide one.
 */
export function createExplicitCondition(summary: ObservedAlert['summary'], resolution: string): Condition {
  return {
    hasInputChanged: () => false,
    evaluate: (_context, _subject, record) => (isRaised(record) ? 'holds' : 'over'),
    summary: ({ state }, subject, { raised }) =>
      summary(subject, raised?.facts ?? {}, raised?.labels ?? {}, findOnlyNode(state)),
    describe: (_context, _subject, { raised }) => toFindingText(raised ?? { sentence: '' }),
    describeResolution: (_context, _subject, record) => (!isRaised(record) && record.raised?.sentence) || resolution,
  }
}

/**
 * Maps each unhealthy host state to the alert that reports it. The keys are reused, because a new string would have to be
 * hashed again for each lookup in the state.
 */
const getAlertKeysByVerdict = memoizeByIdentity(({ name }: HostPolicy) => ({
  down: toRecordKey('ProxmoxHostDown', name),
  wedged: toRecordKey('ProxmoxHostWedged', name),
  unknown: toRecordKey('ProxmoxHostUnknown', name),
}))

/** The context in which alerts are evaluated. It holds the state before and after the core processed an input. */
export class AlertContext {
  readonly draft: Draft
  readonly previousState: State
  /** True after a start or a configuration reload, when all alerts must be evaluated again. */
  readonly needsFullEvaluation: boolean

  constructor(draft: Draft, before: State, isFreshStart: boolean) {
    this.draft = draft
    this.previousState = before
    this.needsFullEvaluation = isFreshStart
  }

  get state(): State {
    return this.draft.state
  }

  get now(): Instant {
    return this.draft.now
  }

  elapsedMs(at: Instant): number {
    return elapsedSinceMs(this.draft.state, at, this.draft.now)
  }

  host(name: string): HostPolicy | undefined {
    return getPolicyIndex(this.state.policy).host(name)
  }

  verdictAlertKey(name: string, verdict: Verdict): string | undefined {
    const host = this.host(name)
    return verdict === 'up' || host === undefined ? undefined : getAlertKeysByVerdict(host)[verdict]
  }

  device(name: string): DevicePolicy | undefined {
    return getPolicyIndex(this.state.policy).device(name)
  }

  /** Reports whether the host is in maintenance, being updated, switched off on request, or left off by its owner. */
  isOutOfService(host: HostPolicy): boolean {
    return isManagedElsewhere(this.state, host) || getPresence(this.state, host, this.now).excuse === 'left-off'
  }

  /** Reports whether the kernel of a host that was down replies again. Its shutdown stands until its services do too. */
  isComingBack(host: HostPolicy): boolean {
    const { verdict, bootingSince } = this.state.liveHosts[host.name] ?? {}
    return verdict === 'down' && bootingSince !== undefined && !isManagedElsewhere(this.state, host)
  }

  /**
   * Reports whether the watchdog caused the host to be down: a power operation has cut the host's power, or the host is
   * still within its boot grace period.
   */
  isDownDueToPowerOperation(host: HostPolicy): boolean {
    return this.#isBooting(host) || this.#hasActivePowerOperation(host)
  }

  /**
   * Reports whether the host is rebooting, or was recently shut down by a power failure or an update. A shutdown by its
   * owner is covered by `isOutOfService`.
   */
  wasStoppedCleanly(host: HostPolicy): boolean {
    const { stop, rebootsUntil } = getPresence(this.state, host, this.now)
    if (stop === undefined || (stop.kind === 'shut-down' && stop.by === 'owner')) return false
    return stop.kind === 'rebooting' ? rebootsUntil !== undefined : this.elapsedMs(stop.at) < CLEAN_SHUTDOWN_GRACE_MS
  }

  #isBooting(host: HostPolicy): boolean {
    return (
      (this.state.liveHosts[host.name]?.bootingSince ?? getPresence(this.state, host, this.now).bootsUntil) !==
      undefined
    )
  }

  #hasActivePowerOperation(host: HostPolicy): boolean {
    return listOperations(this.state.operations).some(
      (operation) =>
        operation.phase !== 'checking' && (operation.target === host.name || switchesHostOutlet(operation, host)),
    )
  }

  /** Returns the active power operation for a host or an outlet. */
  findActiveOperation(target: string): PowerOperation | undefined {
    return findTargetOperation(this.state, target)
  }
}

function switchesHostOutlet(operation: PowerOperation, host: HostPolicy): boolean {
  return operation.outlets.some(({ ref }) =>
    host.levels.some((level) => level.some(({ device, outlet }) => device === ref.device && outlet === ref.outlet)),
  )
}
