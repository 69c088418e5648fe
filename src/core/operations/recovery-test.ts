import { findActiveOutletTest } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { isRecoveryTestPowerCut, type PowerOperation } from '../state/features/power.ts'
import type { RecoveryTestPowerCut } from '../state/features/proofs.ts'

/**
 * Copies the progress of a power operation into the state of its recovery test, because operations are deleted when
 * they finish. Does nothing if the operation is not part of a test.
 */
export function recordTestPowerCutProgress(
  draft: Draft,
  operation: PowerOperation,
  patch: Partial<RecoveryTestPowerCut>,
): void {
  const test = isRecoveryTestPowerCut(operation) ? findActiveOutletTest(draft.state) : undefined
  if (test?.host.host !== operation.target || test.proof.cut === undefined) return
  const { run, host, proof } = test
  const updatedHost = { ...host, since: draft.now, proof: { ...proof, cut: { ...test.proof.cut, ...patch } } }
  const hosts = run.hosts.map((entry) => (entry === host ? updatedHost : entry))
  // Increment `turn` so that the update run discards any observations in progress. They may have been collected while
  // the power was being switched.
  draft.put('updateRuns', run.id, { ...run, hosts, turn: run.turn + 1 })
}
