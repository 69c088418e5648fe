import { INITIAL_ATTEMPT } from '../actions/attempt.ts'
import { listActiveHolds } from '../actions/holds.ts'
import { formatDurationText, formatList } from '../format.ts'
import { activePowerOutage } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import type { HostProgress, PowerOutage, StoredUpsState } from '../state/features/ups.ts'
import { getRoundState } from '../state/initial.ts'
import type { Input, State } from '../state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../state/ups-policy.ts'
import { elapsedMs } from '../time.ts'
import { handleActionResult } from './action-results.ts'
import { hostLoadPercent, recordBatteryUsage } from './battery/load.ts'
import { dischargingUpses } from './battery/runtime.ts'
import { reportUpsProblems } from './battery/units.ts'
import { recordHeadroom } from './guests/headroom.ts'
import { releaseGuests } from './guests/start.ts'
import { recordClusterGuests } from './guests/stop.ts'
import { endLeases, renewLeases } from './hosts/leases.ts'
import { trackHostPresence } from './hosts/presence.ts'
import { withOrderedStages } from './order.ts'
import { OutageEditor } from './outage-editor.ts'
import { listUnrestoredResources, reportUnsavedPlan } from './report.ts'
import { resumeOutageAfterRestart } from './restart.ts'
import { stepRestore, trackMainsState, trackUpsSilence } from './restore.ts'
import { runStages } from './stages.ts'
import { upcomingStages } from './timing/due.ts'

/**
 * Runs the power failure plan, which shuts hosts down in stages and restarts them later. This function is called before
 * power requests are evaluated. That order prevents other features from acting on hosts that the plan controls.
 */
export function stepPowerFailurePlan(draft: Draft, input: Input): void {
  const { ups } = draft.state.policy
  if (ups === undefined)
    return input.kind === 'configured' || input.kind === 'started' ? abandonOutage(draft) : undefined
  reportUpsProblems(draft, ups)
  const outage = activePowerOutage(draft.state)
  const edit = outage === undefined ? beginOutage(draft, ups) : new OutageEditor(draft, ups, outage)
  if (edit === undefined) return
  if (input.kind === 'started') resumeOutageAfterRestart(edit)
  if (input.kind === 'action-result') handleActionResult(edit, input.action, input.result)
  leaveDryRun(edit)
  recordBatteryUsage(edit)
  trackUpsSilence(edit)
  trackHostPresence(edit)
  if (input.kind === 'power-site') releaseGuests(edit)
  trackMainsState(edit)
  if (edit.outage.phase === 'on-battery') runStages(edit)
  else if (edit.outage.phase === 'returning') stepRestore(edit)
  reportUnsavedPlan(edit)
  renewLeases(edit)
  edit.save()
}

/** A watchdog that is stopped on battery cannot wait for the debounce to report the power failure. It runs no stage. */
export function recordPowerFailureAtStop(draft: Draft): void {
  const { ups } = draft.state.policy
  if (ups !== undefined && activePowerOutage(draft.state) === undefined) beginOutage(draft, ups)?.save()
}

/** Starts to act if the mode is changed to `act` on battery. Stages that were only reported are due again. */
function leaveDryRun(edit: OutageEditor): void {
  const { dryRun, phase, stages } = edit.outage
  if (!dryRun || phase !== 'on-battery' || isConfiguredDryRun(edit.draft)) return
  edit.set({
    dryRun: false,
    urgent: undefined,
    stages: stages.map(({ name, plan, postponedToMs }) => ({ name, plan, postponedToMs })),
  })
  edit.report('power-outage-begun', 'The watchdog is now in act mode, so it will carry out the power failure plan.')
}

function isConfiguredDryRun({ state, now }: Draft): boolean {
  return listActiveHolds(state, 'power-stage', {}, now, ['dry-run']).length > 0
}

/**
 * Ends the power failure plan because no UPS is configured any more. Hosts that are still off are reported by their
 * regular alerts.
 */
function abandonOutage(draft: Draft): void {
  const outage = activePowerOutage(draft.state)
  if (outage === undefined) return
  draft.put('powerOutages', outage.id, { ...outage, phase: 'over', endedAt: draft.now })
  endLeases(draft)
  const missing = listUnrestoredResources(outage)
  const checkHint = missing.length === 0 ? '' : ` Check ${formatList(missing)}.`
  draft.report(
    'power-outage-over',
    `The power failure plan has stopped because no UPS is configured any more. Manually start anything that was shut down.${checkHint}`,
    { severity: 'critical' },
  )
}

/**
 * Starts the power failure plan once a host has been on battery for the debounce time. If a UPS signals a forced
 * shutdown or a low battery, the plan starts immediately.
 */
function beginOutage(draft: Draft, policy: UpsPolicy): OutageEditor | undefined {
  const rows = new Map<string, StoredUpsState>()
  let shouldBegin = false
  for (const host of policy.hosts) {
    for (const row of dischargingUpses(draft.state, policy, host, draft.now)) {
      rows.set(row.unit, row)
      const remainingMs = policy.debounceMs - elapsedMs(row.since, draft.now)
      if (remainingMs <= 0 || row.low || getRoundState(draft.state).stopping) shouldBegin = true
      else draft.scheduleWakeIn(remainingMs)
    }
    for (const unit of host.units) {
      const row = draft.state.upsUnits[unit]
      if (row?.fsd !== 'ordered') continue
      rows.set(unit, row)
      shouldBegin = true
    }
  }
  if (!shouldBegin) return undefined
  const edit = new OutageEditor(draft, policy, newPowerOutage(draft, policy, [...rows.values()]))
  // upsmon may shut a node down before its stage begins.
  for (const cluster of Object.keys(draft.state.powerSites)) recordClusterGuests(edit, cluster)
  recordHeadroom(edit)
  recordBatteryUsage(edit)
  edit.report('power-outage-begun', outageStartMessage(edit, [...rows.keys()]))
  return edit
}

function newPowerOutage(draft: Draft, configured: UpsPolicy, rows: readonly StoredUpsState[]): PowerOutage {
  const { state, now } = draft
  const policy = withOrderedStages(state, configured)
  const batteryStartTimes = rows.filter(({ supply }) => supply === 'battery').map(({ since }) => since)
  const startedAt = batteryStartTimes.sort((a, b) => a.wallMs - b.wallMs)[0] ?? now
  return {
    id: draft.newId('outage'),
    startedAt,
    phase: 'on-battery',
    dryRun: isConfiguredDryRun(draft),
    relapses: 0,
    units: {},
    stages: policy.stages.map((plan) => ({ name: plan.name, plan })),
    hosts: Object.fromEntries(
      policy.hosts.map((hostPlan) => [
        hostPlan.host,
        { ...newHostProgress(state, policy, hostPlan, now), unseen: true as const },
      ]),
    ),
    clusters: {},
    guests: {},
    timeline: [],
  }
}

export function newHostProgress(
  state: State,
  policy: UpsPolicy,
  hostPlan: UpsHostPolicy,
  since: HostProgress['since'],
): HostProgress {
  const site = Object.values(state.powerSites).find(({ nodes }) => nodes.some(({ host }) => host === hostPlan.host))
  const node = site?.nodes.find(({ host }) => host === hostPlan.host)?.node
  const cluster = site?.cluster ?? state.policy.hosts.find(({ name }) => name === hostPlan.host)?.cluster
  const takesPercent = hostLoadPercent(state, policy, hostPlan, since)
  return {
    host: hostPlan.host,
    cluster: cluster ?? '',
    node: node ?? hostPlan.host,
    hostPlan,
    stage: policy.stages.findIndex(({ hosts }) => hosts.includes(hostPlan.host)),
    takesPercent,
    step: 'running',
    since,
    attempt: INITIAL_ATTEMPT,
  }
}

function outageStartMessage(edit: OutageEditor, units: readonly string[]): string {
  const { state, outage, policy } = edit
  // A low battery or a forced shutdown begins every stage at once, which has its own message.
  const isUrgent = units.some((unit) => state.upsUnits[unit]?.low || state.upsUnits[unit]?.fsd === 'ordered')
  const nextStepText = isUrgent && outage.stages.length > 0 ? '' : describeFirstStage(edit)
  const poweredHosts = policy.hosts
    .filter(({ units: hostUnits }) => hostUnits.some((unit) => units.includes(unit)))
    .map(({ host }) => host)
  return `Power failure: UPS ${formatList(units)} ${units.length === 1 ? 'is' : 'are'} powering ${formatList(poweredHosts)}.${nextStepText}`
}

function describeFirstStage({ state, outage, now }: OutageEditor): string {
  const [stage] = outage.stages
  if (stage === undefined) return ' No shutdown stage is configured, so nothing will be shut down.'
  if (stage.plan.afterMs === undefined) return ''
  if (outage.dryRun) return ' The watchdog is in dry-run mode, so steps will be reported but not carried out.'
  const inMs = upcomingStages(state, outage, now).find(({ index }) => index === 0)?.dueInMs
  if (inMs === undefined || !Number.isFinite(inMs)) return ''
  return ` If the outage continues, stage ${stage.name} will begin ${inMs > 0 ? `in ${formatDurationText(inMs)}` : 'now'}.`
}
