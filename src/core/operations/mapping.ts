import { withGuests } from '../evidence/observe.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import { markMappingSuspect } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence, EvidenceByHost, GuestEvidenceByHost } from '../state/features/evidence.ts'
import { formatOutletList, isRecoveryTestPowerCut, type PowerOperation } from '../state/features/power.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { listOperations } from '../state/rows.ts'
import { addMs, type Instant, isReached } from '../time.ts'
import { issueCommand, updateOperation } from './command.ts'
import { applyProbeResults } from './final-probe.ts'

/** A host should have stopped replying to probes this long after its outlet was confirmed off. */
const MAX_REPLY_AFTER_POWER_OFF_MS = 10_000
/** If an outlet cannot be read again, a host that replies within this time after it was read as off has not booted from it. */
const FASTEST_BOOT_MS = 25_000
/**
 * The time window for detecting that the wrong host lost power. If another host stops responding within this time after
 * an outlet is turned off, the outlet is assumed to power that host.
 */
export const OTHER_HOST_FAILURE_WINDOW_MS = 60_000

/**
 * Applies fresh probe results to the running power operations. Before a power cut, the results are used to check
 * whether the host is still down. After the power cut, they show whether the correct host lost power.
 */
export function applyProbesToOperations(
  draft: Draft,
  evidenceByHost: EvidenceByHost,
  fromGuests: GuestEvidenceByHost,
): void {
  for (const { id } of listOperations(draft.state.operations)) {
    const operation = draft.state.operations[id] as PowerOperation
    const results = evidenceByHost.get(operation.target)
    if (operation.phase !== 'all-on' && operation.phase !== 'stuck')
      applyProbeResults(draft, operation, results && withGuests(results, fromGuests.get(operation.target)))
    const current = draft.state.operations[id] as PowerOperation
    if (current.phase === 'holding' && current.kind === 'cycle' && current.aborted === undefined) {
      checkMapping(draft, current, evidenceByHost)
    }
  }
}

/**
 * Checks whether the host of a power cycle has replied since it should have lost power, and returns undefined if not.
 *
 * A person or the device's timer may have turned the outlet on since it was last read. The reply is therefore
 * `unexplained` until a recent enough reading shows that every outlet is off. Then the power cycle is aborted.
 */
export function checkReplyWhileOff(draft: Draft, operation: PowerOperation): 'aborted' | 'unexplained' | undefined {
  const { target, allOffAt, outlets } = operation
  const { lastLifeAt, failures } = draft.state.liveHosts[target] ?? {}
  if (allOffAt === undefined || lastLifeAt === undefined) return undefined
  // The clock of another instance may be wrong, so after a takeover only a host that still replies counts.
  if (lastLifeAt.bootId !== allOffAt.bootId && failures !== 0) return undefined
  if (!isReached(addMs(allOffAt, MAX_REPLY_AFTER_POWER_OFF_MS), lastLifeAt)) return undefined
  const wasOff = outlets.every(({ ref }) => {
    const reading = draft.state.liveDevices[ref.device]?.readings[ref.outlet]
    return reading?.state === 'off' && isReached(addMs(lastLifeAt, -FASTEST_BOOT_MS), reading.at)
  })
  if (!wasOff || !ensureReadAfterReply(draft, operation, lastLifeAt)) return 'unexplained'
  const sentence = `${target} is still responding although its ${formatOutletList(outlets)} ${outlets.length === 1 ? 'is' : 'are'} off.`
  abortForWrongMapping(draft, operation, sentence)
  return 'aborted'
}

/**
 * Reads each outlet once more if the host had fallen silent, because it may have booted since the last reading. Returns
 * true once no read is pending, even if one has failed.
 */
function ensureReadAfterReply(draft: Draft, operation: PowerOperation, repliedAt: Instant): boolean {
  if (operation.stoppedResponding !== true) return true
  for (const [index, { ref, attempts }] of operation.outlets.entries()) {
    const readAt = draft.state.liveDevices[ref.device]?.readings[ref.outlet]?.at
    const isCurrent = readAt !== undefined && isReached(repliedAt, readAt)
    if (!isCurrent && attempts === 0) issueCommand(draft, operation, index, 'read')
  }
  return (draft.state.operations[operation.id] as PowerOperation).outlets.every(({ command }) => command === undefined)
}

/** Reports whether the probes since the cut have yet to show that the host is silent, and that no other host is. */
export function isMappingCheckPending({ stoppedResponding, othersUnresponsive = [] }: PowerOperation): boolean {
  return stoppedResponding !== true || othersUnresponsive.length > 0
}

function checkMapping(draft: Draft, operation: PowerOperation, evidenceByHost: EvidenceByHost): void {
  const offAt = operation.allOffAt
  // The host's own reply is stronger evidence than the silence of another host, so it is checked first.
  if (offAt === undefined || checkReplyWhileOff(draft, operation) === 'aborted') return
  const expectedDownAt = addMs(offAt, MAX_REPLY_AFTER_POWER_OFF_MS)
  const targetResults = (evidenceByHost.get(operation.target) ?? []).filter(({ sentAt }) =>
    isReached(expectedDownAt, sentAt),
  )
  if (targetResults.some(({ says }) => says === 'silence') && operation.stoppedResponding !== true) {
    updateOperation(draft, operation.id, { stoppedResponding: true })
  }
  const windowEnd = addMs(offAt, OTHER_HOST_FAILURE_WINDOW_MS)
  for (const name of operation.othersAlive ?? []) {
    const results = (evidenceByHost.get(name) ?? []).filter(
      ({ sentAt }) => isReached(offAt, sentAt) && !isReached(windowEnd, sentAt),
    )
    if (results.length === 0) continue
    if (recordOtherHostProbe(draft, draft.state.operations[operation.id] as PowerOperation, name, results)) {
      const sentence = `${name} stopped responding when ${formatOutletList(operation.outlets)} of ${operation.target} ${operation.outlets.length === 1 ? 'was' : 'were'} turned off.`
      if (mayHaveFencedItself(draft, operation, name)) return abortForUncertainMapping(draft, operation, sentence)
      // The other host lost power and will be down until it has booted. Mark its outlet mapping as suspect too, so that
      // recovery does not try to power-cycle it through the wrong outlet in the meantime.
      if (isRecoveryTestPowerCut(operation)) markMappingSuspect(draft, name, sentence)
      return abortForWrongMapping(draft, operation, sentence)
    }
  }
}

/**
 * Records probe results for a host that should be unaffected by the power cycle. If the host misses one probe, it is
 * probed again immediately to rule out a coincidence. Returns true if it misses two in a row.
 */
function recordOtherHostProbe(
  draft: Draft,
  operation: PowerOperation,
  name: string,
  results: readonly Evidence[],
): boolean {
  const missedHosts = operation.othersUnresponsive ?? []
  if (results.some(({ says }) => says !== 'silence')) {
    if (missedHosts.includes(name))
      updateOperation(draft, operation.id, { othersUnresponsive: missedHosts.filter((host) => host !== name) })
    return false
  }
  if (missedHosts.includes(name)) return true
  updateOperation(draft, operation.id, { othersUnresponsive: [...missedHosts, name] })
  draft.addEffect({ kind: 'probe', hosts: [name] })
  return false
}

/**
 * Reports whether the host `name` may have been reset by its own HA watchdog (self-fencing).
 *
 * When one node fails, the remaining nodes may lose quorum and reset themselves about a minute later. Automatic
 * recovery cuts the failed node's power at about the same time. It can then look as if the wrong outlet was switched.
 */
function mayHaveFencedItself({ state }: Draft, { target, purpose }: PowerOperation, name: string): boolean {
  const view = getClusterFeeds(state).peers[findHostPolicy(state, target)?.cluster ?? '']
  return purpose === 'recovery' && view?.nodes.includes(name) === true && view.words?.[target]?.quorate === false
}

/**
 * Aborts the operation and restores power immediately, because the wrong outlet may have been turned off. The outlet
 * mapping is not marked as suspect yet. That happens only if the target host stays down, because a successful boot
 * shows that the outlet was correct.
 */
function abortForUncertainMapping(draft: Draft, operation: PowerOperation, observation: string): void {
  draft.updateHostRecord(operation.target, { mappingDoubt: `${observation} ${operation.target} did not come back.` })
  const sentence = `${observation} The node that stopped responding had no quorum, so it probably fenced itself.`
  updateOperation(draft, operation.id, { aborted: { code: 'mapping-suspect', sentence } })
}

function abortForWrongMapping(draft: Draft, operation: PowerOperation, sentence: string): void {
  markMappingSuspect(draft, operation.target, sentence)
  updateOperation(draft, operation.id, { aborted: { code: 'mapping-suspect', sentence } })
}
