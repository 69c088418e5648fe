import { hostOf } from '../power/arbiter.ts'
import { markMappingSuspect } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence, EvidenceByHost } from '../state/features/evidence.ts'
import { isProofCut, outletKey, type PowerOperation } from '../state/features/power.ts'
import { feedsOf } from '../state/initial.ts'
import { operationsIn } from '../state/rows.ts'
import { later, reached } from '../time.ts'
import { putOperation } from './command.ts'
import { applyProbeResults } from './final-probe.ts'

/**
 * If a host replies to a probe that was sent this long after its outlet was confirmed off, the host must be powered by
 * another outlet.
 */
const STILL_ALIVE_AFTER_MS = 10_000
/** If another host stops responding within this time after the OFF, the outlet is assumed to power that host. */
const OTHER_HOST_FAILURE_WINDOW_MS = 60_000

/**
 * Applies fresh probe results to the running operations, for the final probe and to check that the right host went off.
 */
export function applyProbesToOperations(draft: Draft, byHost: EvidenceByHost): void {
  for (const { id } of operationsIn(draft.state.operations)) {
    const operation = draft.state.operations[id] as PowerOperation
    if (operation.phase !== 'all-on' && operation.phase !== 'stuck')
      applyProbeResults(draft, operation, byHost.get(operation.target))
    const seen = draft.state.operations[id] as PowerOperation
    if (seen.phase === 'holding' && seen.kind === 'cycle' && seen.aborted === undefined) {
      checkMapping(draft, seen, byHost)
    }
  }
}

function checkMapping(draft: Draft, operation: PowerOperation, byHost: EvidenceByHost): void {
  const offAt = operation.allOffAt
  if (offAt === undefined) return
  const outlets = () => operation.outlets.map(({ ref }) => outletKey(ref)).join(', ')
  const drainedAt = later(offAt, STILL_ALIVE_AFTER_MS)
  const own = (byHost.get(operation.target) ?? []).filter(({ sentAt }) => reached(drainedAt, sentAt))
  if (own.some(({ says, proves }) => says === 'life' && proves !== 'none')) {
    return abortForWrongMapping(
      draft,
      operation,
      `${operation.target} is still responding although its outlet ${outlets()} is off.`,
    )
  }
  if (own.some(({ says }) => says === 'silence') && operation.stoppedResponding !== true) {
    putOperation(draft, operation.id, { stoppedResponding: true })
  }
  const within = later(offAt, OTHER_HOST_FAILURE_WINDOW_MS)
  for (const name of operation.othersAlive ?? []) {
    const answers = (byHost.get(name) ?? []).filter(({ sentAt }) => reached(offAt, sentAt) && !reached(within, sentAt))
    if (answers.length === 0) continue
    if (recordOtherHostProbe(draft, draft.state.operations[operation.id] as PowerOperation, name, answers)) {
      const sentence = `${name} stopped responding when outlet ${outlets()} of ${operation.target} was turned off.`
      if (mayHaveFencedItself(draft, operation, name)) return abortInDoubt(draft, operation, sentence)
      // The other host now has to boot. Its mapping is marked as suspect too, so that recovery does not try to
      // power-cycle it in the meantime through the wrong outlet.
      if (isProofCut(operation)) markMappingSuspect(draft, name, sentence)
      return abortForWrongMapping(draft, operation, sentence)
    }
  }
}

/**
 * Records a probe of another host during a power cycle. A single missed reply may be a coincidence, so the probe is
 * repeated at once. Returns true on the second miss.
 */
function recordOtherHostProbe(
  draft: Draft,
  operation: PowerOperation,
  name: string,
  answers: readonly Evidence[],
): boolean {
  const once = operation.othersUnresponsive ?? []
  if (answers.some(({ says }) => says !== 'silence')) {
    if (once.includes(name))
      putOperation(draft, operation.id, { othersUnresponsive: once.filter((each) => each !== name) })
    return false
  }
  if (once.includes(name)) return true
  putOperation(draft, operation.id, { othersUnresponsive: [...once, name] })
  draft.effect({ kind: 'probe', hosts: [name] })
  return false
}

/**
 * Reports whether the host `name` is a node that lost quorum when the target died. With HA, such a node resets itself
 * about a minute later, which is about the time at which recovery cuts the target's power.
 */
function mayHaveFencedItself({ state }: Draft, { target, purpose }: PowerOperation, name: string): boolean {
  const view = feedsOf(state).peers[hostOf(state, target)?.cluster ?? '']
  return purpose === 'recovery' && view?.nodes.includes(name) === true && view.words?.[target]?.quorate === false
}

/**
 * Aborts the operation so that the outlet is turned on immediately, in case it is the wrong one. The mapping is not
 * marked as suspect yet: if the target now boots, the outlet was correct, and otherwise the mapping becomes suspect.
 */
function abortInDoubt(draft: Draft, operation: PowerOperation, observed: string): void {
  draft.putRecord(operation.target, { mappingDoubt: `${observed} ${operation.target} did not come back.` })
  const sentence = `${observed} It had no quorum, and has probably fenced itself.`
  putOperation(draft, operation.id, { aborted: { code: 'mapping-suspect', sentence } })
}

function abortForWrongMapping(draft: Draft, operation: PowerOperation, sentence: string): void {
  markMappingSuspect(draft, operation.target, sentence)
  putOperation(draft, operation.id, { aborted: { code: 'mapping-suspect', sentence } })
}
