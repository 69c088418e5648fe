import type { Event } from '../../api/events.ts'
import type { Operation, Outlet } from '../../api/power.ts'
import type { Status } from '../../api/status.ts'
import { findName } from '../../core/find-name.ts'
import type { ExitStatus } from '../exit-codes.ts'

/** The target of a power command, which is either a host or an outlet given as DEVICE/OUTLET. */
export type SwitchTarget = {
  /** The name of the target as it is sent in the request. */
  readonly target: string
  readonly host?: string
  readonly outlets: readonly Outlet[]
}

/** Looks up a host or outlet by name. Returns undefined if there is none. */
export function findSwitchTarget(status: Status, name: string): SwitchTarget | undefined {
  const allOutlets = [...status.hosts.flatMap(({ outlets }) => outlets), ...status.otherOutlets]
  const formatOutletName = ({ device, outlet }: Outlet) => `${device}/${outlet}`
  const target = findName([...status.hosts.map((host) => host.name), ...allOutlets.map(formatOutletName)], name)
  if (target === undefined) return undefined
  const host = status.hosts.find((candidate) => candidate.name === target)
  if (host !== undefined) return { target, host: target, outlets: host.outlets }
  const outlet = allOutlets.find((candidate) => formatOutletName(candidate) === target)
  return outlet === undefined ? undefined : { target, host: outlet.host, outlets: [outlet] }
}

/** Reports whether a power operation affects the given host or outlet. */
export function affectsTarget(operation: Pick<Operation, 'target'>, switchTarget: SwitchTarget): boolean {
  return matchesTarget(operation.target, switchTarget)
}

/**
 * Reports whether the name `target` refers to the host or outlet in `switchTarget`. If a host has one outlet, the
 * watchdog may use either the host name or the outlet name, so both match.
 */
function matchesTarget(target: string | undefined, switchTarget: SwitchTarget): boolean {
  return (
    target !== undefined &&
    (target === switchTarget.host || target === switchTarget.target || target === `outlet:${switchTarget.target}`)
  )
}

export type SwitchAction = 'on' | 'off' | 'cycle' | 'verify'

/** Maps the final event of each kind of power operation to an exit status. */
const EXIT_STATUS_BY_EVENT: Readonly<Record<SwitchAction, Readonly<Record<string, ExitStatus>>>> = {
  cycle: { 'cycle-done': 'ok', 'cycle-failed': 'failed', 'cycle-abandoned': 'abandoned', 'switched-on': 'cutShort' },
  off: { 'outlets-off': 'ok', 'cycle-failed': 'failed', 'cycle-abandoned': 'abandoned', 'switched-on': 'cutShort' },
  on: {
    'switched-on': 'ok',
    'wake-on-lan-sent': 'ok',
    'wake-on-lan-failed': 'failed',
    'cycle-done': 'ok',
    'cycle-failed': 'failed',
    'cycle-abandoned': 'abandoned',
  },
  verify: {
    'mapping-verified': 'ok',
    'mapping-unproven': 'unproven',
    'cycle-failed': 'failed',
    'cycle-abandoned': 'abandoned',
    'switched-on': 'cutShort',
  },
}

/**
 * Tracks the progress of one request to switch power. Events must be passed in ID order, and the caller handles
 * timeouts.
 */
export class SwitchProgress {
  readonly #switchTarget: SwitchTarget
  readonly #requestedAction: SwitchAction
  readonly #operationIds = new Set<string>()
  #isMappingSuspect = false
  exit: ExitStatus | undefined

  constructor(switchTarget: SwitchTarget, action: SwitchAction, operation: string | undefined) {
    this.#switchTarget = switchTarget
    this.#requestedAction = action
    if (operation !== undefined) this.#operationIds.add(operation)
  }

  /**
   * Treats the events of a running power operation on the same target as part of this request. This is safe because a
   * host or outlet has only one operation at a time.
   */
  trackOperation(operation: string): void {
    this.#operationIds.add(operation)
  }

  /** Processes an event, and returns true if it belongs to the request and should be printed. */
  handleEvent(event: Event): boolean {
    // The findings of the cluster's checks are not steps of the request.
    if (event.code === 'trouble-observed' || event.code === 'trouble-over') return false
    if (
      event.code === 'cycle-planned' &&
      matchesTarget(event.host, this.#switchTarget) &&
      event.operation !== undefined
    ) {
      this.#operationIds.add(event.operation)
    }
    const belongsToRequest =
      event.operation === undefined
        ? matchesTarget(event.host, this.#switchTarget)
        : this.#operationIds.has(event.operation)
    if (!belongsToRequest) return false
    if (event.code === 'mapping-suspect') this.#isMappingSuspect = true
    const exitStatus = EXIT_STATUS_BY_EVENT[this.#requestedAction][event.code]
    // A failed power operation may be retried on a fallback device, so the latest outcome determines the exit status.
    if (exitStatus !== undefined) this.exit = this.#isMappingSuspect && exitStatus !== 'ok' ? 'unproven' : exitStatus
    if (event.code === 'cycle-fallback' || event.code === 'cycle-planned') this.exit = undefined
    return true
  }
}
