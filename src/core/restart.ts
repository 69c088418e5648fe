import { slowestMs } from './operations/command.ts'
import { toAllOn } from './operations/turning-off.ts'
import { spell } from './phrase.ts'
import { reportOutletDoubts } from './power/outlet-doubts.ts'
import { deviceOf, hostsOn } from './power/outlets.ts'
import { endRequest } from './power/requests.ts'
import { currentHost, liveRun } from './queries/live-update.ts'
import { liveOutage } from './queries/supply.ts'
import { adoptProofs } from './recovery/verification.ts'
import type { Draft } from './state/draft.ts'
import { type Leg, OPERATION_NAMES, outletKey, type PowerOperation } from './state/features/power.ts'
import { metaOf, roundOf } from './state/initial.ts'
import type { FoundBreadcrumb, Input, State } from './state/types.ts'
import { elapsedMs, later } from './time.ts'

type Started = Extract<Input, { kind: 'started' }>

/** A new process takes over what an earlier one left: no old command counts, and what is off is owed an ON. */
export function takeOver(draft: Draft, { breadcrumbs, storeLost, unreadBreadcrumbs }: Started): void {
  const { epoch } = metaOf(draft.state)
  draft.putMeta({ epoch: epoch + 1, ...(storeLost === undefined ? {} : { forcedDryRun: storeLost }) })
  noteBoot(draft)
  const open = Object.values(draft.state.intents)
  draft.report(
    'watchdog-started',
    `The watchdog started (${draft.state.policy.mode}), ${describeOpen(draft.state, open)}.`,
  )
  adoptProofs(draft)
  reportOutletDoubts(draft)
  if (storeLost !== undefined) draft.report('store-corrupt', storeLost)
  for (const { id } of Object.values(draft.state.commands)) draft.put('commands', id, undefined)
  for (const operation of open) resumeOperation(draft, operation)
  reserveIds(draft, breadcrumbs, unreadBreadcrumbs?.lastId ?? 0)
  if (unreadBreadcrumbs !== undefined) draft.putRound({ marksUnread: true })
  honourAll(draft, breadcrumbs)
  draft.wakeIn(0)
}

/** The monotonic clock counts from the boot of the machine. */
function noteBoot(draft: Draft): void {
  const { now } = draft
  const { lastBootId } = metaOf(draft.state)
  if (lastBootId === now.bootId) return
  draft.putMeta({
    lastBootId: now.bootId,
    ...(lastBootId === undefined ? {} : { rebootedAt: later(now, -now.monoMs) }),
  })
}

/**
 * Breadcrumbs that were too many for the start. An outlet that this process found off before it had read its breadcrumb
 * was taken for one that a person had turned off: it is ours all the same.
 */
export function takeBreadcrumbs(draft: Draft, breadcrumbs: readonly FoundBreadcrumb[]): void {
  const { startedAt, marksUnread } = roundOf(draft.state)
  for (const ref of breadcrumbs) {
    const record = draft.state.outlets[outletKey(ref)]
    const since = record?.personOffSince
    if (record === undefined || since === undefined || elapsedMs(startedAt, since) < 0) continue
    draft.put('outlets', record.key, { ...record, personOffSince: undefined })
  }
  if (marksUnread === true) draft.putRound({ marksUnread: false })
  honourAll(draft, breadcrumbs)
  draft.wakeIn(0)
}

function describeOpen(state: State, open: readonly PowerOperation[]): string {
  const run = liveRun(state)
  const updated = run && currentHost(run)
  const work = [
    ...open.map(({ kind, target, barrier }) => `the ${OPERATION_NAMES[kind]} of ${target} (${barrier})`),
    ...(updated === undefined ? [] : [`the update of ${updated.host} (${run?.paused ? 'paused' : updated.step})`]),
    ...(liveOutage(state) === undefined ? [] : ['a power failure']),
  ]
  return work.length === 0 ? 'nothing was in flight' : `taking over ${work.join(', ')}`
}

/**
 * A power operation that had sent nothing is dropped: recovery decides again from fresh evidence. Others go on where
 * they were.
 */
function resumeOperation(draft: Draft, operation: PowerOperation): void {
  if (operation.barrier === 'checking') {
    draft.put('intents', operation.id, undefined)
    // A request to cut power that is still standing after a restart was made in another situation.
    if (operation.kind === 'cycle') endRequest(draft, operation.claim.id)
    return
  }
  const legs = operation.legs.map((leg): Leg => {
    // Whatever was out may have been sent, and may still land: look before anything else.
    const out = leg.step === 'turning-off' || leg.command !== undefined
    const mayLand = out && leg.offCommittedAt !== undefined
    const until = later(draft.now, slowestMs(draft, leg))
    return {
      ...leg,
      // What was on before we were gone is looked at once more before the operation is done.
      step: leg.step === 'on' && (leg.offCommittedAt !== undefined || operation.kind === 'on') ? 'settling' : leg.step,
      command: undefined,
      attempts: 0,
      nextAt: undefined,
      identityOk: undefined,
      // A timer whose arming was out may run: it matters where the outlet is to stay off.
      ...(leg.step === 'arming' && leg.command !== undefined ? { timerArmed: 'yes' as const } : {}),
      ...(mayLand || leg.offMayLandUntil !== undefined ? { offMayLandUntil: until } : {}),
    }
  })
  draft.put('intents', operation.id, { ...operation, legs, epoch: metaOf(draft.state).epoch })
}

/**
 * With the state lost the numbers begin again: none that a breadcrumb bears is given to another operation, whose end
 * would remove it.
 */
function reserveIds(draft: Draft, breadcrumbs: readonly FoundBreadcrumb[], lastId: number): void {
  const { nextId } = metaOf(draft.state)
  let free = Math.max(nextId, lastId + 1)
  for (const { intent: operation } of breadcrumbs) {
    const number = Number(/-(\d{1,15})$/.exec(operation)?.[1])
    if (number >= free) free = number + 1
  }
  if (free !== nextId) draft.putMeta({ nextId: free })
}

/** Breadcrumbs whose outlets are all in good hands are forgotten; the others are honoured. */
function honourAll(draft: Draft, breadcrumbs: readonly FoundBreadcrumb[]): void {
  const live = new Set(Object.keys(draft.state.intents))
  const served = new Set<string>()
  for (const crumb of breadcrumbs) {
    if (live.has(crumb.intent)) continue
    if (isServed(draft.state, crumb)) served.add(crumb.intent)
    else honour(draft, crumb)
  }
  for (const operation of served) {
    if (draft.state.intents[operation] === undefined) draft.effect({ kind: 'breadcrumb-remove', intent: operation })
  }
}

/** Another operation holds the outlet, or it is off by somebody's will: what the breadcrumb stands for is over. */
function isServed(state: State, { intent: operation, device, outlet }: FoundBreadcrumb): boolean {
  const key = outletKey({ device, outlet })
  const record = state.outlets[key]
  if (record?.offOnPurpose !== undefined || record?.personOffSince !== undefined) return true
  return Object.values(state.intents).some(
    ({ id, legs }) => id !== operation && legs.some(({ ref }) => outletKey(ref) === key),
  )
}

/** A breadcrumb without its operation: whatever was to come of it, it ends on. */
function honour(draft: Draft, crumb: FoundBreadcrumb): void {
  const known = draft.state.intents[crumb.intent]
  const ref = { device: crumb.device, outlet: crumb.outlet }
  const key = outletKey(ref)
  const about = { host: crumb.target, device: crumb.device, outlet: crumb.outlet, intent: crumb.intent }
  const device = deviceOf(draft.state, crumb.device)
  if (device === undefined) {
    draft.report(
      'breadcrumb-orphaned',
      `Outlet ${key} of ${crumb.target} was turned off by the watchdog ${spell(elapsedMs(crumb.offAt, draft.now))} ago (${crumb.reason}), but ${crumb.device} is not configured any more. Turn it on by hand.`,
      about,
    )
    return
  }
  if (crumb.deviceId !== undefined && draft.state.pins[crumb.device] === undefined) {
    const pin = {
      device: crumb.device,
      deviceId: crumb.deviceId,
      model: 'as in the breadcrumb',
      at: draft.now,
      aliases: {},
    }
    draft.put('pins', crumb.device, pin)
  }
  const leg: Leg = {
    ref,
    step: 'turning-on',
    attempts: 0,
    offCommittedAt: crumb.offAt,
    // A timer inside the device may run for it: left alone it would undo a later OFF on request.
    timerArmed: 'yes',
    offMayLandUntil: later(draft.now, device.slowestCommandMs),
  }
  draft.put('intents', crumb.intent, {
    id: crumb.intent,
    target: known?.target ?? hostsOn(draft.state, ref)[0]?.name ?? `outlet:${key}`,
    kind: 'cycle',
    purpose: 'recovery',
    reason: crumb.reason,
    level: 0,
    epoch: metaOf(draft.state).epoch,
    claim: { id: `breadcrumb:${crumb.intent}`, revision: 0 },
    mappingHash: '',
    legs: [...(known?.legs ?? []), leg],
    basis: ['a breadcrumb outside the state file'],
    barrier: 'all-on',
    createdAt: crumb.offAt,
    holdMs: 0,
  })
  draft.report(
    'breadcrumb-honoured',
    `Outlet ${key} of ${crumb.target} was turned off by the watchdog and the record of that was lost: it is being turned on.`,
    about,
  )
}

/** Asked to stop: what has cut nothing is dropped, what is off is turned on first, unless its own timer will do it. */
export function prepareToStop(draft: Draft): void {
  draft.putRound({ stopping: true })
  draft.report('watchdog-stopping', 'The watchdog was asked to stop.')
  for (const operation of Object.values(draft.state.intents)) {
    if (operation.kind !== 'cycle') continue
    if (operation.barrier === 'checking') {
      draft.put('intents', operation.id, {
        ...operation,
        aborted: { code: 'stopping', sentence: 'The watchdog is stopping.' },
      })
    } else if (operation.barrier === 'holding' && timersServe(operation)) {
      draft.report(
        'cycle-cut-short',
        `${operation.target} stays off while the watchdog stops: a timer inside the device turns it on.`,
        {
          host: operation.target,
          intent: operation.id,
          severity: 'info',
        },
      )
    } else if (operation.barrier === 'all-off' || operation.barrier === 'holding') {
      draft.report('cycle-cut-short', `${operation.target} is being turned on now: the watchdog is stopping.`, {
        host: operation.target,
        intent: operation.id,
      })
      toAllOn(draft, { ...operation, aborted: { code: 'stopping', sentence: 'The watchdog is stopping.' } })
    }
  }
  draft.wakeIn(0)
}

function timersServe(operation: PowerOperation): boolean {
  return operation.legs.every(({ timerArmed, deviceTimerAt }) => timerArmed === 'yes' && deviceTimerAt !== undefined)
}

/** Whether stopping has to wait: something we cut is not on yet, and no timer inside the device will do it. */
export function owesPower(state: State): boolean {
  return Object.values(state.intents).some(
    (operation) =>
      operation.kind === 'cycle' &&
      operation.barrier !== 'checking' &&
      !(operation.barrier === 'holding' && timersServe(operation)),
  )
}
