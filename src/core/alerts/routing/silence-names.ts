import type { Incident, Labels, Silence } from '../../alert-catalog/types.ts'
import { indexGuestsById } from '../../cluster/guest-state.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { quoteAlerts } from '../incidents/reach.ts'
import { BUILT_IN_SOURCE_LABEL } from '../own/build-update.ts'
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
  if (risk !== undefined) return `the risk “${risk.title}”`
  const muted = findMutedGuest(matchers)
  if (muted !== undefined) return findGuestName(clusters, muted.cluster, muted.guest) ?? `guest ${muted.vmid}`
  const alerts = listMatchingAlerts(matchers, firing)
  if (alerts.length > 0 && (isIgnoreRule || isCopyOfAlert(matchers, firing))) return quoteAlerts(alerts)
  const labels = getRuleLabels(silence)
  const { alertname, cluster, guest, application, expiry, source } = labels
  // The button of a built-in alert also copies its source, by which the copy is known after that alert has ended.
  const isCopy =
    source === BUILT_IN_SOURCE_LABEL && alertname !== undefined && Object.keys(labels).length === matchers.length
  if (!isIgnoreRule && !isCopy) return `alerts that match ${matchers.join(' and ')}`
  const name = expiry === undefined ? findGuestName(clusters, cluster, guest) : undefined
  if (name === undefined) return describeIgnoreRule(silence)
  return `${alertname} for ${application === undefined ? '' : `${nameApplication(application)} in `}${name}`
}

/** The ID of an application begins with its port, unless it has a host of its own. */
const nameApplication = (id: string) => (/^\d+(?:\/|$)/.test(id) ? `port ${id}` : id)

/** Returns the labels that say which host or guest a silence is about. */
export function findSilenceLabels(silence: Target, { firing }: Surroundings): Labels {
  const { matchers, problem } = silence
  if (problem?.host !== undefined) return { host: problem.host }
  if (problem !== undefined)
    return firing.find(({ fingerprint }) => problem.subjects.includes(fingerprint))?.labels ?? {}
  const { cluster, guest } = findMutedGuest(matchers) ?? {}
  return cluster === undefined || guest === undefined ? getRuleLabels(silence) : { cluster, guest }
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

/** Lists the firing alerts that a silence covers at its beginning. */
export function listSilencedAlerts({ matchers, problem }: Target, firing: readonly Incident[]): readonly Incident[] {
  if (problem === undefined) return listMatchingAlerts(matchers, firing)
  return firing.filter(({ fingerprint }) => [...problem.subjects, ...problem.consequences].includes(fingerprint))
}

function findGuestName(clusters: readonly ClusterModel[], cluster = '', id = ''): string | undefined {
  const model = clusters.find((each) => each.cluster === cluster)
  const guest = model && indexGuestsById(model.guests).get(id)
  return guest && formatGuestName(guest)
}
