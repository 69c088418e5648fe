import { activeProofOf } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { isProofCut, type PowerOperation } from '../state/features/power.ts'
import type { ProofCut } from '../state/features/proofs.ts'

/**
 * Copies the progress of a power cut into the state of its recovery test, because the operation is deleted when it
 * ends. It does nothing for operations that are not part of a test.
 */
export function recordProofCut(draft: Draft, operation: PowerOperation, part: Partial<ProofCut>): void {
  const test = isProofCut(operation) ? activeProofOf(draft.state) : undefined
  if (test?.host.host !== operation.target || test.proof.cut === undefined) return
  const { run, host, proof } = test
  const changed = { ...host, since: draft.now, proof: { ...proof, cut: { ...test.proof.cut, ...part } } }
  const hosts = run.hosts.map((each) => (each === host ? changed : each))
  // Incrementing `turn` discards any observation that began while the power was being switched.
  draft.put('updateRuns', run.id, { ...run, hosts, turn: run.turn + 1 })
}
