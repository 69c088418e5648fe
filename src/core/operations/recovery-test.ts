import { findActiveProof } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { isRecoveryTestCut, type PowerOperation } from '../state/features/power.ts'
import type { RecoveryTestCut } from '../state/features/proofs.ts'

/**
 * Copies the progress of a power operation into the state of its recovery test, because operations are deleted when
 * they finish. Does nothing if the operation is not part of a test.
 */
export function recordRecoveryTestCut(draft: Draft, operation: PowerOperation, patch: Partial<RecoveryTestCut>): void {
  const test = isRecoveryTestCut(operation) ? findActiveProof(draft.state) : undefined
  if (test?.host.host !== operation.target || test.proof.cut === undefined) return
  const { run, host, proof } = test
  const updatedHost = { ...host, since: draft.now, proof: { ...proof, cut: { ...test.proof.cut, ...patch } } }
  const hosts = run.hosts.map((entry) => (entry === host ? updatedHost : entry))
  // Increment `turn` so that the update run ignores any observation that was started while the power was being
  // switched.
  draft.put('updateRuns', run.id, { ...run, hosts, turn: run.turn + 1 })
}
