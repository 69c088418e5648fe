import { decideWhetherToRevert } from '../actions/shared-settings.ts'
import { formatList } from '../format.ts'
import type { DisarmRow } from '../state/features/disarm.ts'
import { elapsedMs, isReached } from '../time.ts'
import {
  buildMuxActionStep,
  isWatchdogMuxMasked,
  isWatchdogMuxRunning,
  MAX_INSPECTION_AGE_MS,
  stepPermanentDisarm,
} from './permanent-disarm.ts'
import { checkDisarm, isDisarmedManually, needsHaDisarm } from './preconditions.ts'
import type { DisarmObservation, DisarmStep } from './types.ts'

/** How long to wait for HA to release the node watchdogs before the disarm is rolled back. */
export const HA_RELEASE_TIMEOUT_MS = 900_000
/** The interval at which a request to arm or disarm HA is resent, in case the previous one was lost. */
export const REQUEST_RETRY_MS = 30_000

/**
 * Changes the goal of a disarm request to `armed` once its `rearmAt` deadline has passed, even if disarming has not
 * finished.
 */
export function rearmIfExpired(row: DisarmRow, observation: Pick<DisarmObservation, 'now'>): DisarmRow {
  if (row.goal === 'armed' || row.rearmAt === undefined || !isReached(row.rearmAt, observation.now)) return row
  const expiredBeforeRelease = row.settledAt === undefined && !row.permanent
  const sentence = expiredBeforeRelease
    ? `Do not start work on ${row.node}: the disarm period expired before HA had released every watchdog. The node’s watchdog is being re-armed.`
    : 'The disarm period has expired, so the node’s watchdog is being re-armed.'
  return markForRearming(row, observation, sentence)
}

export function markForRearming(row: DisarmRow, { now }: Pick<DisarmObservation, 'now'>, note: string): DisarmRow {
  const { askedAt: _, settledAt: __, ...rest } = row
  return { ...rest, goal: 'armed', since: now, note }
}

/**
 * Returns the next step for arming or disarming a node's watchdog. It is deterministic and relies only on observed
 * state.
 */
export function nextNodeWatchdogStep(row: DisarmRow, observation: DisarmObservation): DisarmStep {
  return row.goal === 'armed' ? nextArmingStep(row, observation) : nextDisarmingStep(row, observation)
}

function nextDisarmingStep(row: DisarmRow, observation: DisarmObservation): DisarmStep {
  const { node } = row
  if (row.settledAt !== undefined && !row.permanent) return { do: 'wait', sentence: row.note }
  const isManuallyDisarmed = !row.mustRearmHa && isDisarmedManually(observation)
  if (!row.mustRearmHa && !row.muxModified) {
    const refusal = checkDisarm(row, observation)
    if (refusal !== undefined) return { do: 'turn-back', ...refusal }
    const isHeld = observation.armedState === 'disarmed' || observation.nodesHoldingWatchdog.length > 0
    if (!isManuallyDisarmed && (needsHaDisarm(observation) || (!row.permanent && isHeld))) return { do: 'disarm-ha' }
  }
  const waitStep = row.mustRearmHa || isManuallyDisarmed ? waitForHaToReleaseWatchdogs(row, observation) : undefined
  if (waitStep !== undefined) return waitStep
  if (row.permanent) return stepPermanentDisarm(row, observation)
  const warning = 'Until HA is re-armed, nodes will not fence themselves, and HA will not start or move guests.'
  const mode = observation.owners.find(({ mustRevertSetting }) => mustRevertSetting)?.mode
  const alreadyDisarmedNote = isManuallyDisarmed
    ? ' HA had already been disarmed manually, so it will not be re-armed automatically.'
    : mode === undefined
      ? ''
      : ` HA was already disarmed and will stay in ${mode} mode.`
  return {
    do: 'settle',
    sentence: `HA in cluster ${row.cluster} is disarmed for work on ${node}. ${warning}${alreadyDisarmedNote}`,
  }
}

/** Returns the step to take while HA has not released the watchdogs, or undefined once it has. */
function waitForHaToReleaseWatchdogs(row: DisarmRow, observation: DisarmObservation): DisarmStep | undefined {
  if (row.settledAt !== undefined) return undefined
  if (observation.trusted && observation.armedState === 'disarmed' && observation.nodesHoldingWatchdog.length === 0)
    return undefined
  if (elapsedMs(row.since, observation.now) > HA_RELEASE_TIMEOUT_MS) {
    const sentence = `HA in cluster ${row.cluster} did not release the watchdogs in time and is being re-armed. ${describeHaState(observation)}`
    return { do: 'turn-back', code: 'not-released', sentence }
  }
  const isRequestLost =
    observation.trusted && (observation.armedState === 'armed' || observation.armedState === 'standby')
  if (isRequestLost && observation.haActivity === undefined && mayRepeatRequest(row, observation))
    return { do: 'disarm-ha' }
  return { do: 'wait', sentence: describeHaState(observation) }
}

export function mayRepeatRequest({ askedAt }: DisarmRow, { now }: DisarmObservation): boolean {
  return askedAt === undefined || elapsedMs(askedAt, now) >= REQUEST_RETRY_MS
}

function describeHaState({ trusted, armedState, nodesHoldingWatchdog, haActivity }: DisarmObservation): string {
  if (!trusted) return 'The HA status is unknown: no node with quorum has reported it recently.'
  if (armedState !== 'disarmed') return `HA is ${armedState}.${haActivity === undefined ? '' : ` ${haActivity}`}`
  return `HA is disarmed, but ${formatList(nodesHoldingWatchdog)} still ${nodesHoldingWatchdog.length === 1 ? 'holds its watchdog' : 'hold their watchdogs'}.`
}

/**
 * Returns the next step for re-arming. watchdog-mux is restored before HA is armed, because HA depends on it. Steps are
 * retried indefinitely.
 */
function nextArmingStep(row: DisarmRow, observation: DisarmObservation): DisarmStep {
  if (row.muxModified) {
    const step = restoreWatchdogMux(row, observation)
    if (step !== undefined) return step
  }
  return row.mustRearmHa
    ? restoreHa(row, observation)
    : buildFinalStep(row, 'The node’s watchdog has been restored to its previous state.')
}

function restoreWatchdogMux({ node }: DisarmRow, { inside, now }: DisarmObservation): DisarmStep | undefined {
  if (inside === undefined || elapsedMs(inside.at, now) > MAX_INSPECTION_AGE_MS) return { do: 'look' }
  if (!inside.ok) return { do: 'wait', sentence: inside.sentence }
  const { facts } = inside
  if (isWatchdogMuxMasked(facts)) return buildMuxActionStep('unmask-mux', `Unmasking watchdog-mux on ${node}.`)
  if (isWatchdogMuxRunning(facts)) return undefined
  if (facts.marker) {
    const sentence = `A stale /run/watchdog-mux.active is preventing watchdog-mux on ${node} from starting. Reboot the node.`
    return { do: 'wait', sentence }
  }
  return buildMuxActionStep('start-mux', `Starting watchdog-mux on ${node}.`)
}

function restoreHa(row: DisarmRow, observation: DisarmObservation): DisarmStep {
  const { cluster } = row
  const next = decideWhetherToRevert(observation.owners)
  if (next.action === 'leave') return buildFinalStep(row, formatDeferredRearmMessage(cluster, next.reason))
  if (observation.trusted && (observation.armedState === 'armed' || observation.armedState === 'standby')) {
    return buildFinalStep(row, `HA in cluster ${cluster} is armed again.`)
  }
  if (next.action === 'wait') return { do: 'wait', sentence: formatDeferredRearmMessage(cluster, next.reason) }
  if (mayRepeatRequest(row, observation)) return { do: 'arm-ha' }
  const stateText = observation.trusted
    ? `its state is ${observation.armedState}`
    : 'no node with quorum has reported its state recently'
  return { do: 'wait', sentence: `Waiting for HA in cluster ${cluster} to be armed; ${stateText}.` }
}

export function formatDeferredRearmMessage(cluster: string, reason: string): string {
  return `HA in cluster ${cluster} will stay disarmed for ${reason} and be re-armed afterwards.`
}

function buildFinalStep({ node }: DisarmRow, sentence: string): DisarmStep {
  return { do: 'forget', sentence: `${node}: ${sentence}` }
}
