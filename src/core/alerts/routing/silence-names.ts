import type { Incident, Silence } from '../../alert-catalog/types.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { quoteAlerts } from '../incidents/reach.ts'
import { findMutedGuest } from './guest-mute.ts'
import { describeIgnoreRule, getRuleLabels } from './ignoring.ts'
import { describeMatchingAlerts } from './muting.ts'
import { parseMatcherList } from './routing.ts'

/** The current alerts and clusters, which give things their names. */
export type Surroundings = { readonly firing: readonly Incident[]; readonly clusters: readonly ClusterModel[] }

type Target = Pick<Silence, 'matchers' | 'isIgnoreRule' | 'risk' | 'problem'>

/** Names what a silence or an ignore rule is about, for the middle of a sentence. Matchers that a person has typed stay. */
export function nameSilence(silence: Target, { firing, clusters }: Surroundings): string {
  const { matchers, isIgnoreRule, risk, problem } = silence
  if (problem !== undefined) return `the problem “${problem.title}”`
  if (risk !== undefined) return describeIgnoreRule(silence)
  const muted = findMutedGuest(matchers)
  if (muted !== undefined) return findGuestName(clusters, muted.key) ?? `guest ${muted.vmid}`
  const alerts = listMatchingAlerts(matchers, firing)
  if (alerts.length > 0 && (isIgnoreRule || isCopyOfAlert(matchers, firing))) return quoteAlerts(alerts)
  if (!isIgnoreRule) return `alerts that match ${matchers.join(' and ')}`
  const { alertname, cluster, guest, application, expiry } = getRuleLabels(silence)
  const name = (application ?? expiry) === undefined ? findGuestName(clusters, `${cluster}/${guest}`) : undefined
  return name === undefined ? describeIgnoreRule(silence) : `${alertname} for ${name}`
}

/** The button "Silence" of a single alert copies all its labels into matchers. */
export function isCopyOfAlert(matchers: readonly string[], firing: readonly Incident[]): boolean {
  const [alert, ...others] = listMatchingAlerts(matchers, firing)
  const isExact = parseMatcherList(matchers)?.every(({ op }) => op === '=') === true
  return isExact && others.length === 0 && Object.keys(alert?.labels ?? {}).length === matchers.length
}

export function listMatchingAlerts(matchers: readonly string[], firing: readonly Incident[]): readonly Incident[] {
  const { ids } = describeMatchingAlerts(matchers, firing, false)
  return firing.filter(({ id }) => ids.includes(id))
}

function findGuestName(clusters: readonly ClusterModel[], key: string): string | undefined {
  const [guest] = clusters.flatMap(({ cluster, guests }) => guests.filter(({ id }) => `${cluster}/${id}` === key))
  return guest && formatGuestName(guest)
}
