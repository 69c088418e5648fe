import type { ClusterAlert } from '../../alert-catalog/cluster-table.ts'
import { backupRules } from './backup-rules.ts'
import { guestRules } from './guest-rules.ts'
import { nodeRules } from './node-rules.ts'
import { quorumRules } from './quorum-rules.ts'
import type { ActiveCondition, Rule, RuleContext } from './rule.ts'
import { storageRules } from './storage-rules.ts'
import { nodeUpkeepRules } from './upkeep-rules.ts'

const RULES: readonly Rule[] = [
  ...quorumRules,
  ...nodeRules,
  ...guestRules,
  ...storageRules,
  ...backupRules,
  ...nodeUpkeepRules,
]

/** The current status of one cluster alert, as it is passed to the alerting code. */
export type AlertObservation = {
  readonly name: ClusterAlert
  /** The subject, as `CLUSTER` or `CLUSTER/NAME`. */
  readonly subject: string
  readonly holds: boolean
  readonly sentence: string
  readonly labels?: ActiveCondition['labels']
}

/** An alert that has been raised and not yet cleared. */
export type OpenAlert = { readonly name: string; readonly subject: string; readonly firing: boolean }

/** The ID of the latest occurrence, by alert and subject, for alerts that are reported again on each occurrence. */
export type OccurrenceIds = Readonly<Record<string, string>>

export type RuleEvaluation = { readonly findings: readonly AlertObservation[]; readonly episodes: OccurrenceIds }

/**
 * Returns the conditions that are true now, and the `open` alerts whose conditions are known to be false. Alerts that
 * cannot be evaluated for lack of fresh data are omitted and so stay unchanged.
 */
export function evaluateClusterRules(
  context: RuleContext,
  open: readonly OpenAlert[],
  episodes: OccurrenceIds = {},
): RuleEvaluation {
  const { cluster } = context.model
  const mine = open.filter(({ subject }) => subject === cluster || subject.startsWith(`${cluster}/`))
  const known = new Map(mine.map((alert) => [`${alert.name}/${alert.subject}`, alert]))
  const findings: AlertObservation[] = []
  const current: Record<string, string> = {}
  for (const rule of RULES) {
    const held = new Set<string>()
    for (const each of rule.holding(context)) {
      const subject = subjectOf(cluster, each.subject)
      held.add(subject)
      const key = `${rule.name}/${subject}`
      if (each.episode !== undefined) current[key] = each.episode
      findings.push(
        ...observationsOf(
          rule,
          subject,
          withPowerFailureSuppression(context, rule, each),
          known.get(key),
          episodes[key],
        ),
      )
    }
    for (const { name, subject } of mine) {
      if (name !== rule.name || held.has(subject)) continue
      const within = subject.slice(cluster.length + 1)
      if (rule.isKnown(context, within))
        findings.push({ name: rule.name, subject, holds: false, sentence: rule.over(within, context) })
    }
  }
  return { findings, episodes: current }
}

/** The alerts that an orderly shutdown during a power failure, and the restart after it, would trigger. */
const CAUSED_BY_POWER_FAILURE: ReadonlySet<ClusterAlert> = new Set([
  'PveNodeOffline',
  'PveQuorumLost',
  'PveMarginZero',
  'PveVotesMissing',
  'PveViewsDisagree',
  'PveViewStale',
  'PveStorageInactive',
  'PveReplicationFailed',
  'PveReplicationStale',
  'PveGuestDown',
  'PveGuestNotStarted',
])

function withPowerFailureSuppression({ clues }: RuleContext, { name }: Rule, held: ActiveCondition): ActiveCondition {
  const suppressedBy = held.suppressedBy ?? (CAUSED_BY_POWER_FAILURE.has(name) ? clues.powerFailure : undefined)
  return suppressedBy === undefined ? held : { ...held, suppressedBy }
}

function observationsOf(
  rule: Rule,
  subject: string,
  held: ActiveCondition,
  open: OpenAlert | undefined,
  before: string | undefined,
): AlertObservation[] {
  const { name } = rule
  if (held.suppressedBy !== undefined) {
    // Suppression clears only a pending alert. An alert that is already firing is left unchanged, because it began
    // before the reason to suppress it arose.
    return open === undefined || open.firing ? [] : [{ name, subject, holds: false, sentence: held.suppressedBy }]
  }
  const holds: AlertObservation = {
    name,
    subject,
    holds: true,
    sentence: held.sentence,
    ...(held.labels && { labels: held.labels }),
  }
  const isNext = open !== undefined && held.episode !== undefined && before !== undefined && before !== held.episode
  return isNext ? [{ name, subject, holds: false, sentence: 'The problem occurred again.' }, holds] : [holds]
}

function subjectOf(cluster: string, within: string): string {
  return within === '' ? cluster : `${cluster}/${within}`
}
