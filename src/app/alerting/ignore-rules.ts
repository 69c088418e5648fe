import type { Labels } from '../../core/alert-catalog/types.ts'
import { getRuleLabels } from '../../core/alerts/routing/ignoring.ts'
import { isIgnoreRule } from '../../core/alerts/routing/muting.ts'
import type { SubjectChange } from '../../core/cluster/identities.ts'
import type { Input } from '../../core/state/types.ts'
import type { AlertPath } from '../../engine/alerting/alert-path.ts'

type IgnoreRuleKeeperDeps = {
  readonly alerts: () => Pick<AlertPath, 'silences' | 'applySubjectChanges'>
  readonly isLeader: () => boolean
  readonly dispatch: (input: Input) => void
}

/** Keeps ignore rules attached to the guest, disk, node or device for which they were made. */
export class IgnoreRuleKeeper {
  readonly #deps: IgnoreRuleKeeperDeps

  constructor(deps: IgnoreRuleKeeperDeps) {
    this.#deps = deps
  }

  listSubjects(): readonly Labels[] {
    return this.#deps.alerts().silences().filter(isIgnoreRule).map(getRuleLabels)
  }

  /** Ends or moves the rules, and reports each as an event. Returns false if they could not be saved. */
  apply(changes: readonly SubjectChange[]): boolean {
    // The other instances copy the leader's rules.
    if (!this.#deps.isLeader()) return true
    const sentences = this.#deps.alerts().applySubjectChanges(changes)
    for (const sentence of sentences ?? [])
      this.#deps.dispatch({ kind: 'noted', code: 'ignore-rule-changed', sentence })
    return sentences !== undefined
  }
}
