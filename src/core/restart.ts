import { runsWatchdog } from './dependencies/queries.ts'
import { forgetUnconfigured } from './forget.ts'
import { formatDurationText } from './format.ts'
import { listFinishedRows } from './migration/finish.ts'
import { getSlowestCommandMs } from './operations/command.ts'
import { startTurningOn } from './operations/turning-off.ts'
import { reportOutletConflicts } from './power/outlet-conflicts.ts'
import { findDevicePolicy, hostsOnOutlet } from './power/outlets.ts'
import { endRequest } from './power/requests.ts'
import { activeUpdateRun, currentHost } from './queries/active-update.ts'
import { getRunDisplayName } from './queries/proofs.ts'
import { activePowerOutage } from './queries/supply.ts'
import type { Draft } from './state/draft.ts'
import { OPERATION_NAMES, type OutletProgress, outletKey, type PowerOperation } from './state/features/power.ts'
import { getMeta, getRoundState } from './state/initial.ts'
import type { HostRecord, Input, LoadedBreadcrumb, Meta, State } from './state/types.ts'
import { addMs, elapsedMs } from './time.ts'

type StartedInput = Extract<Input, { kind: 'started' }>

/**
 * Resumes the work of the previous watchdog process. Device commands that were in flight are discarded, and outlets
 * that were left off in the middle of a power cycle are turned back on.
 */
export function resumeAfterRestart(
  draft: Draft,
  { breadcrumbs, stateLossReason, unreadBreadcrumbs }: StartedInput,
): void {
  const { epoch } = getMeta(draft.state)
  draft.updateMeta({ epoch: epoch + 1, ...(stateLossReason === undefined ? {} : { forcedDryRun: stateLossReason }) })
  recordMachineBoot(draft)
  const openOperations = Object.values(draft.state.operations)
  draft.report(
    'watchdog-started',
    `The watchdog started (${draft.state.policy.mode}) ${describeUnfinishedWork(draft.state, openOperations)}.`,
    { facts: { mode: draft.state.policy.mode } },
  )
  for (const { collection, key, value } of listFinishedRows(draft.state, draft.state.policy.hosts))
    draft.put(collection, key, value as HostRecord | Meta)
  reportOutletConflicts(draft)
  if (stateLossReason !== undefined) draft.report('store-corrupt', stateLossReason)
  for (const { id } of Object.values(draft.state.commands)) draft.put('commands', id, undefined)
  for (const operation of openOperations) resumeOperation(draft, operation)
  reserveIds(draft, breadcrumbs, unreadBreadcrumbs?.lastId ?? 0)
  if (unreadBreadcrumbs !== undefined) draft.updateProbeRound({ hasUnreadBreadcrumbs: true })
  processBreadcrumbs(draft, breadcrumbs)
  forgetUnconfigured(draft)
  draft.scheduleWakeIn(0)
}

/**
 * Records a reboot of the watchdog's machine. The monotonic clock starts at zero at boot, so the boot time is the
 * current time minus the monotonic time.
 */
function recordMachineBoot(draft: Draft): void {
  const { now } = draft
  const { lastBootId } = getMeta(draft.state)
  if (lastBootId === now.bootId) return
  draft.updateMeta({
    lastBootId: now.bootId,
    ...(lastBootId === undefined ? {} : { rebootedAt: addMs(now, -now.monoMs) }),
  })
}

/**
 * Processes the remaining breadcrumb files when there were too many to read at start-up. Each file records an outlet
 * that the watchdog turned off. In the meantime, the watchdog may have wrongly marked that outlet as turned off by a
 * user. To undo this, `manuallyOffSince` is cleared if it was set after start-up.
 */
export function handleLateBreadcrumbs(draft: Draft, breadcrumbs: readonly LoadedBreadcrumb[]): void {
  const { startedAt, hasUnreadBreadcrumbs } = getRoundState(draft.state)
  for (const ref of breadcrumbs) {
    const record = draft.state.outlets[outletKey(ref)]
    const since = record?.manuallyOffSince
    if (record === undefined || since === undefined || elapsedMs(startedAt, since) < 0) continue
    draft.put('outlets', record.key, { ...record, manuallyOffSince: undefined })
  }
  if (hasUnreadBreadcrumbs === true) draft.updateProbeRound({ hasUnreadBreadcrumbs: false })
  processBreadcrumbs(draft, breadcrumbs)
  draft.scheduleWakeIn(0)
}

function describeUnfinishedWork(state: State, openOperations: readonly PowerOperation[]): string {
  const run = activeUpdateRun(state)
  const currentUpdate = run && currentHost(run)
  const work = [
    ...openOperations.map(({ kind, target }) => `the ${OPERATION_NAMES[kind]} of ${target}`),
    ...(run === undefined || currentUpdate === undefined
      ? []
      : [`the ${getRunDisplayName(run)} of ${currentUpdate.host} (${run.paused ? 'paused' : currentUpdate.step})`]),
    ...(activePowerOutage(state) === undefined ? [] : ['the power failure plan']),
  ]
  return work.length === 0 ? 'with no unfinished work' : `and is taking over ${work.join(', ')}`
}

/**
 * Resumes a power operation after a restart. An operation that has not switched any outlet yet is dropped instead, so
 * that the watchdog decides again based on fresh probe results.
 */
function resumeOperation(draft: Draft, operation: PowerOperation): void {
  if (operation.phase === 'checking') {
    draft.put('operations', operation.id, undefined)
    // A power cycle request is dropped on restart, because the host's state may have changed in the meantime.
    if (operation.kind === 'cycle') endRequest(draft, operation.request.id)
    return
  }
  const outlets = operation.outlets.map((progress): OutletProgress => {
    // An OFF command sent before the restart may still take effect. In that case, set `offMayLandUntil`, so that the
    // outlet is read before another OFF command is sent.
    const isInFlight = progress.step === 'turning-off' || progress.command !== undefined
    const offMayTakeEffect = isInFlight && progress.offCommittedAt !== undefined
    const until = addMs(draft.now, getSlowestCommandMs(draft, progress))
    return {
      ...progress,
      // An outlet that was on before the restart is verified again before the operation finishes.
      step:
        progress.step === 'on' && (progress.offCommittedAt !== undefined || operation.kind === 'on')
          ? 'settling'
          : progress.step,
      command: undefined,
      attempts: 0,
      nextAt: undefined,
      identityOk: undefined,
      // A command that was in flight may have started the device's auto-on timer. The timer could turn on an outlet
      // that must stay off.
      ...(progress.step === 'arming' && progress.command !== undefined ? { timerArmed: 'yes' as const } : {}),
      ...(offMayTakeEffect || progress.offMayLandUntil !== undefined ? { offMayLandUntil: until } : {}),
    }
  })
  const aborted = operation.aborted ?? detectSelfCut(draft, operation)
  draft.put('operations', operation.id, { ...operation, outlets, aborted, epoch: getMeta(draft.state).epoch })
}

/**
 * Returns a reason to end a power cycle whose OFF was the last thing that the watchdog did before its machine stopped.
 * An outlet that is on by now would otherwise look as if the OFF had had no effect.
 */
function detectSelfCut(
  { state, now }: Draft,
  { kind, phase, target, outlets }: PowerOperation,
): PowerOperation['aborted'] {
  const hasRebooted = outlets.some(({ offCommittedAt }) => offCommittedAt && offCommittedAt.bootId !== now.bootId)
  if (kind !== 'cycle' || phase !== 'all-off' || !hasRebooted || runsWatchdog(state, target) !== 'unknown')
    return undefined
  const sentence = `The watchdog’s own machine stopped when the OFF was sent, so it was probably running on ${target}.`
  return { code: 'may-run-here', sentence }
}

/**
 * Advances the ID counter past every operation ID found in the breadcrumb files, which record turned-off outlets. If
 * the stored state is lost, the counter is reset but the files remain. A new operation could then reuse an old ID and
 * delete the old operation's file.
 */
function reserveIds(draft: Draft, breadcrumbs: readonly LoadedBreadcrumb[], lastId: number): void {
  const { nextId } = getMeta(draft.state)
  let nextFreeId = Math.max(nextId, lastId + 1)
  for (const { operation } of breadcrumbs) {
    const number = Number(/-(\d{1,15})$/.exec(operation)?.[1])
    if (number >= nextFreeId) nextFreeId = number + 1
  }
  if (nextFreeId !== nextId) draft.updateMeta({ nextId: nextFreeId })
}

/**
 * Processes the breadcrumb files, which record turned-off outlets. Files of active operations are skipped and obsolete
 * files are removed. For each remaining file, the outlet is turned back on.
 */
function processBreadcrumbs(draft: Draft, breadcrumbs: readonly LoadedBreadcrumb[]): void {
  const activeIds = new Set(Object.keys(draft.state.operations))
  const obsoleteIds = new Set<string>()
  for (const breadcrumb of breadcrumbs) {
    if (activeIds.has(breadcrumb.operation)) continue
    if (isBreadcrumbObsolete(draft.state, breadcrumb)) obsoleteIds.add(breadcrumb.operation)
    else restoreFromBreadcrumb(draft, breadcrumb)
  }
  for (const operation of obsoleteIds) {
    if (draft.state.operations[operation] === undefined) draft.addEffect({ kind: 'breadcrumb-remove', operation })
  }
}

/**
 * Reports whether a breadcrumb file is obsolete. It is obsolete if its outlet is off on purpose, or if another
 * operation is switching the outlet.
 */
function isBreadcrumbObsolete(state: State, { operation, device, outlet }: LoadedBreadcrumb): boolean {
  const key = outletKey({ device, outlet })
  const record = state.outlets[key]
  if (record?.offOnPurpose !== undefined || record?.manuallyOffSince !== undefined) return true
  return Object.values(state.operations).some(
    ({ id, outlets }) => id !== operation && outlets.some(({ ref }) => outletKey(ref) === key),
  )
}

/**
 * Turns on the outlet that a breadcrumb file records as off. This is needed when the power operation that turned it off
 * is missing from the state.
 */
function restoreFromBreadcrumb(draft: Draft, breadcrumb: LoadedBreadcrumb): void {
  const existingOperation = draft.state.operations[breadcrumb.operation]
  const ref = { device: breadcrumb.device, outlet: breadcrumb.outlet }
  const key = outletKey(ref)
  const eventFields = {
    host: breadcrumb.target,
    device: breadcrumb.device,
    outlet: breadcrumb.outlet,
    operation: breadcrumb.operation,
  }
  const device = findDevicePolicy(draft.state, breadcrumb.device)
  if (device === undefined) {
    draft.report(
      'breadcrumb-orphaned',
      `Outlet ${key} of ${breadcrumb.target} was turned off by the watchdog ${formatDurationText(elapsedMs(breadcrumb.offAt, draft.now))} ago (${breadcrumb.reason}), but ${breadcrumb.device} is no longer configured. Turn the outlet on manually.`,
      eventFields,
    )
    return
  }
  if (breadcrumb.deviceId !== undefined && draft.state.pins[breadcrumb.device] === undefined) {
    const pin = {
      device: breadcrumb.device,
      deviceId: breadcrumb.deviceId,
      model: 'as in the breadcrumb',
      at: draft.now,
      aliases: {},
    }
    draft.put('pins', breadcrumb.device, pin)
  }
  const progress: OutletProgress = {
    ref,
    step: 'turning-on',
    attempts: 0,
    offCommittedAt: breadcrumb.offAt,
    // The device's auto-on timer may be running. Unless it is disarmed, it could turn the outlet on after a later OFF
    // command.
    timerArmed: 'yes',
    offMayLandUntil: addMs(draft.now, device.slowestCommandMs),
  }
  draft.put('operations', breadcrumb.operation, {
    id: breadcrumb.operation,
    target: existingOperation?.target ?? hostsOnOutlet(draft.state, ref)[0]?.name ?? `outlet:${key}`,
    kind: 'cycle',
    purpose: 'recovery',
    reason: breadcrumb.reason,
    level: 0,
    epoch: getMeta(draft.state).epoch,
    request: { id: `breadcrumb:${breadcrumb.operation}`, revision: 0 },
    mappingHash: '',
    outlets: [...(existingOperation?.outlets ?? []), progress],
    evidence: ['a file outside the database records that the outlet was turned off'],
    phase: 'all-on',
    createdAt: breadcrumb.offAt,
    holdMs: 0,
  })
  draft.report(
    'breadcrumb-honoured',
    `Outlet ${key} of ${breadcrumb.target} is being turned back on. The watchdog had turned it off before losing its saved state.`,
    eventFields,
  )
}

/**
 * Prepares for the watchdog process to exit. Power cycles that have not turned off an outlet yet are cancelled. Outlets
 * that a power cycle has turned off are turned back on, unless the device's auto-on timer will do so.
 */
export function prepareToStop(draft: Draft): void {
  draft.updateProbeRound({ stopping: true })
  draft.report('watchdog-stopping', 'The watchdog was asked to stop.')
  for (const operation of Object.values(draft.state.operations)) {
    if (operation.kind !== 'cycle') continue
    if (operation.phase === 'checking') {
      draft.put('operations', operation.id, {
        ...operation,
        aborted: { code: 'stopping', sentence: 'The watchdog is stopping.' },
      })
    } else if (operation.phase === 'holding' && allTimersArmed(operation)) {
      draft.report(
        'cycle-cut-short',
        `The watchdog is stopping while ${operation.target} is still off. The power device’s timer will turn the host back on.`,
        {
          host: operation.target,
          operation: operation.id,
          severity: 'info',
        },
      )
    } else if (operation.phase === 'all-off' || operation.phase === 'holding') {
      draft.report('cycle-cut-short', `${operation.target} is being turned on now because the watchdog is stopping.`, {
        host: operation.target,
        operation: operation.id,
      })
      startTurningOn(draft, { ...operation, aborted: { code: 'stopping', sentence: 'The watchdog is stopping.' } })
    }
  }
  draft.scheduleWakeIn(0)
}

function allTimersArmed(operation: PowerOperation): boolean {
  return operation.outlets.every(({ timerArmed, deviceTimerAt }) => timerArmed === 'yes' && deviceTimerAt !== undefined)
}

/**
 * Reports whether the watchdog must delay its exit because a power cycle still has to turn outlets back on. A power
 * cycle does not delay the exit if auto-on timers on the devices will turn all its outlets on.
 */
export function hasOutletsToRestore(state: State): boolean {
  return Object.values(state.operations).some(
    (operation) =>
      operation.kind === 'cycle' &&
      operation.phase !== 'checking' &&
      !(operation.phase === 'holding' && allTimersArmed(operation)),
  )
}
