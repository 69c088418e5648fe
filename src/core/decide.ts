import { updateBuiltInAlerts } from './alerts/own/announce.ts'
import { discardEvidenceAfterStall, freshEvidence, observeRound, recordExtraProbeResults } from './evidence/observe.ts'
import { advanceOperations } from './operations/advance.ts'
import { applyProbesToOperations } from './operations/mapping.ts'
import { handleCommandResult } from './operations/results.ts'
import { handleOperatorRequest } from './orders/take-order.ts'
import { count } from './phrase.ts'
import { arbitratePowerRequests } from './power/arbiter.ts'
import { reportOutletConflicts } from './power/outlet-conflicts.ts'
import { observeDevice, observeDeviceFailure } from './power/outlets.ts'
import { expireRequests } from './power/requests.ts'
import { recover } from './recovery/recover.ts'
import { handleLateBreadcrumbs, prepareToStop, resumeAfterRestart } from './restart.ts'
import { Draft } from './state/draft.ts'
import { feedsOf, metaOf, roundOf } from './state/initial.ts'
import type { ClusterFeeds, Decision, Input, State } from './state/types.ts'
import type { At } from './time.ts'
import { recordUpsReadings } from './ups/battery/units.ts'
import { withLastRunning } from './ups/guests/progress.ts'
import { stepPowerFailurePlan } from './ups/step.ts'

/** A step of the decision that the caller injects, so that its code is loaded only if the feature is configured. */
export type DecisionStep = (draft: Draft, input: Input) => void

/**
 * Computes the state changes, the events and the effects to run after the commit. It is synchronous and deterministic.
 * The steps run in a fixed order, and each sees the changes of the earlier ones.
 */
export function decide(state: State, input: Input, now: At, stepUpdates?: DecisionStep): Decision {
  const draft = new Draft(state, now)
  if (input.kind !== 'started') discardEvidenceAfterStall(draft)
  observe(draft, input)
  if (!roundOf(draft.state).stopping) stepPowerFailurePlan(draft, input)
  stepUpdates?.(draft, input)
  expireRequests(draft)
  if (!roundOf(draft.state).stopping) {
    recover(draft)
    arbitratePowerRequests(draft)
  }
  advanceOperations(draft, state.operations)
  updateBuiltInAlerts(draft, state, input)
  return draft.decision()
}

/** Records an input in the state. An instance that is not the leader runs only this step. */
export function observe(draft: Draft, input: Input): void {
  switch (input.kind) {
    case 'started':
      return resumeAfterRestart(draft, input)
    case 'marks-found':
      return handleLateBreadcrumbs(draft, input.breadcrumbs)
    case 'configured':
      return applyNewConfiguration(draft, input.moved ?? [])
    case 'round': {
      const answers = Map.groupBy(freshEvidence(draft, input.evidence), ({ host }) => host)
      observeRound(draft, input.round, answers)
      return applyProbesToOperations(draft, answers)
    }
    case 'probed': {
      const byHost = Map.groupBy(freshEvidence(draft, input.evidence), ({ host }) => host)
      recordExtraProbeResults(draft, byHost)
      return applyProbesToOperations(draft, byHost)
    }
    case 'device-read':
      return observeDevice(draft, input)
    case 'device-failed':
      return observeDeviceFailure(draft, input.device, input.code, input.sentence)
    case 'devices-looked-at':
      for (const look of input.looks) observe(draft, look)
      return
    case 'command-result':
      return handleCommandResult(draft, input.command, input.result)
    case 'operator':
      return handleOperatorRequest(draft, input.order)
    case 'fed':
      return recordFeeds(draft, input.feeds)
    case 'ups-read':
      return recordUpsReadings(draft, input.readings)
    case 'power-site':
      return draft.put('powerSites', input.site.cluster, withLastRunning(input.site, draft.state))
    case 'service-changes':
      for (const { collection, key, value } of input.changes) draft.put(collection, key, value)
      return
    case 'store':
      return observeStore(draft, input.ok, input.sentence)
    case 'noted':
      return draft.report(input.code, input.sentence, {
        host: input.host,
        guest: input.guest,
        severity: input.severity,
      })
    case 'stopping':
      return prepareToStop(draft)
    // This input only produces alerts.
    case 'observed':
    // The update and power failure plans handle these inputs.
    case 'update-order':
    case 'update-observation':
    case 'action-result':
    // This input is handled by `decideWithMultipleInstances`.
    case 'pair':
    case 'wake':
      return
  }
}

/**
 * Stores the latest cluster views. The cluster size is persisted, because after a restart a dead single node cannot
 * report that it has no peers.
 */
function recordFeeds(draft: Draft, feeds: ClusterFeeds): void {
  const before = feedsOf(draft.state).peers
  const dated = Object.entries(feeds.peers).map(([cluster, view]) => {
    if (view.storageTrouble === undefined) return [cluster, view]
    return [cluster, { ...view, storageTroubleSince: before[cluster]?.storageTroubleSince ?? draft.now }]
  })
  draft.put('feeds', 'feeds', { ...feeds, peers: Object.fromEntries(dated), key: 'feeds' })
  const { clusterSizes = {} } = metaOf(draft.state)
  const sizes = Object.entries(feeds.peers).flatMap(([cluster, { size }]) =>
    size === undefined ? [] : [[cluster, size]],
  )
  if (sizes.some(([cluster = '', size]) => clusterSizes[cluster] !== size)) {
    draft.putMeta({ clusterSizes: { ...clusterSizes, ...Object.fromEntries(sizes) } })
  }
}

/** Discards the observations of removed or readdressed hosts after the engine has put a new policy into the state. */
function applyNewConfiguration(draft: Draft, moved: readonly string[]): void {
  const names = new Set(draft.state.policy.hosts.map(({ name }) => name))
  for (const host of Object.keys(draft.state.hostsNow)) if (!names.has(host)) draft.put('hostsNow', host, undefined)
  for (const host of moved) draft.put('hostsNow', host, undefined)
  draft.report(
    'configuration-loaded',
    `The configuration was loaded with ${count(names.size, 'host')} in ${draft.state.policy.mode} mode.`,
  )
  reportOutletConflicts(draft)
}

function observeStore(draft: Draft, ok: boolean, sentence: string): void {
  if (roundOf(draft.state).storeOk === ok) return
  draft.putRound({ storeOk: ok })
  draft.report(ok ? 'store-recovered' : 'store-unavailable', sentence)
}
