import type { Configuration } from '../../config/configuration.ts'
import type { Labels } from '../../core/alert-catalog/types.ts'
import { getRuleLabels } from '../../core/alerts/routing/ignoring.ts'
import { isIgnoreRule } from '../../core/alerts/routing/muting.ts'
import type { SubjectChange } from '../../core/cluster/identities.ts'
import type { Policy } from '../../core/state/policy.ts'
import type { Event, Input } from '../../core/state/types.ts'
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

  /** Ends the rules for the clusters, Backup Servers, power devices and UPSes that are not in the configuration. */
  endUnconfigured({ proxmox, pbs }: Configuration, { devices, ups }: Policy): void {
    const namesByLabel = {
      cluster: proxmox.map(({ cluster }) => cluster),
      server: pbs.map(({ name }) => name),
      device: devices.map(({ name }) => name),
      ups: ups?.units.map(({ name }) => name) ?? [],
    }
    const changes = this.listSubjects().flatMap((labels) =>
      Object.entries(namesByLabel).flatMap(([label, names]) => {
        const name = labels[label]
        if (!name || names.includes(name)) return []
        return { from: { [label]: name }, sentence: `${name} is no longer configured.` }
      }),
    )
    if (changes.length > 0) this.apply(changes)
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

/** Returns the power device or UPS that an event reports as replaced. */
export function findReplacement({ code, device, facts }: Event): SubjectChange | undefined {
  if (code === 'identity-accepted' && device) return { from: { device }, sentence: `${device} was replaced.` }
  if (code === 'ups-replaced' && facts?.ups) return { from: { ups: facts.ups }, sentence: `${facts.ups} was replaced.` }
  return undefined
}
