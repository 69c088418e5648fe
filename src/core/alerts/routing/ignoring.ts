import { type AlertNames, isAlert } from '../../alert-catalog/names.ts'
import type { Incident, Labels, Silence } from '../../alert-catalog/types.ts'
import { CHECK_ALERTS } from '../../checks/catalog.ts'
import type { SubjectChange } from '../../cluster/identities.ts'
import { formatShortList } from '../../format.ts'
import { type CodedFailure, failure, type Result } from '../../result.ts'
import { matchesAll } from './matchers.ts'
import { isIgnoreRule, parseSilences } from './muting.ts'
import { parseMatcherList } from './routing.ts'

/** These alerts mean that guests are stopping or that the watchdog is blind, which is never a matter of taste. */
const NEVER_IGNORED: AlertNames = [
  'PveNodeOffline',
  'PveQuorumLost',
  'PveHaFence',
  'PveFenceCountdown',
  'PvePoolStopped',
  'PveViewStale',
  'PveApiUnreadable',
  'PveUnwatched',
]
const IGNORABLE_POWER_ALERTS: AlertNames = [
  'ProxmoxHostUnprotected',
  'OutletStaysOff',
  'KasaOutletHighPower',
  'UpsReplaceBattery',
  'UpsTestFailed',
  'UpsBudgetTooSmall',
]

/** Maps labels to the noun for an alert's subject. The first label that the alert has decides. */
const SUBJECT_NOUNS = Object.entries({
  application: 'application',
  expiry: 'certificate',
  ...{ guest: 'guest', vmid: 'guest', disk: 'disk', pool: 'pool', array: 'array', datastore: 'datastore' },
  ...{ storage: 'storage', job: 'job', backup_job: 'job', server_job: 'job', link: 'link', service: 'service' },
  ...{ outlet: 'outlet', ups: 'UPS', node: 'node', hosts: 'host' },
})

/** Ignoring has no end time, but every silence needs one. This is the start of the year 9000. */
export const NEVER_MS = 221_845_392_000_000

type Alert = Pick<Incident, 'labels' | 'source'>

/** Returns what an alert can be ignored for, such as `guest`, or undefined if it cannot be ignored. */
export function findIgnorableSubject({ labels, source }: Alert): string | undefined {
  const name = labels.alertname ?? ''
  const isTaste = CHECK_ALERTS.has(name) ? !isAlert(name, ...NEVER_IGNORED) : isAlert(name, ...IGNORABLE_POWER_ALERTS)
  if (source !== 'own' || !isTaste) return undefined
  return (
    SUBJECT_NOUNS.find(([label]) => label in labels)?.[1] ??
    (isAlert(name, 'PveGuestNotBackedUp') ? 'cluster' : undefined)
  )
}

/** Builds the silence that ignores an alert for its subject, and for no other. `silences` are the current ones. */
export function buildIgnoreRule(
  alert: Alert | undefined,
  silences: readonly Silence[],
): Result<{ rule: Pick<Silence, 'matchers' | 'endsMs' | 'isIgnoreRule'> }, CodedFailure> {
  if (alert === undefined) return failure('unknown-alert', 'There is no alert with that ID.')
  const { alertname = '', severity: _severity, source: _source, ...subject }: Record<string, string> = alert.labels
  if (findIgnorableSubject(alert) === undefined)
    return failure('not-ignorable', `${alertname} cannot be ignored. Silence it for a limited time instead.`)
  // A guest stays ignored when it migrates, and ignoring a node or a cluster does not ignore its guests.
  if (subject.guest !== undefined) delete subject.node
  else if (String(CHECK_ALERTS.get(alertname)?.subjectKind).startsWith('guest')) subject.guest = ''
  const rule = { matchers: toRuleMatchers({ alertname, ...subject }), endsMs: NEVER_MS, isIgnoreRule: true } as const
  const same = silences.find((silence) => createIgnoreFilter([silence])(alert.labels))
  return same === undefined
    ? { ok: true, rule }
    : failure('already-ignored', `${same.by} has already ignored ${describeIgnoreRule(same)}.`)
}

function toRuleMatchers(labels: Labels): readonly string[] {
  const quote = (value: string) => `"${value.replaceAll(/["\\]/g, '\\$&')}"`
  return Object.entries(labels).map(([name, value]) => `${name}=${quote(value)}`)
}

/** Returns the labels that an ignore rule matches. */
export function getRuleLabels({ matchers }: Pick<Silence, 'matchers'>): Labels {
  const exact = parseMatcherList(matchers)?.filter(({ op }) => op === '=') ?? []
  return Object.fromEntries(exact.map(({ label, value }) => [label, value]))
}

/** Lists the ignore rules that `changes` end. `matchers` is set if a rule continues under its subject's new labels. */
export function listChangedRules(silences: readonly Silence[], changes: readonly SubjectChange[]) {
  return silences.filter(isIgnoreRule).flatMap((rule) => {
    const labels = getRuleLabels(rule)
    const change = changes.find(({ from }) => Object.entries(from).every(([name, value]) => labels[name] === value))
    if (change === undefined) return []
    const moves = change.to !== undefined && rule.startsMs < (change.movesRulesBeforeMs ?? NEVER_MS)
    const moved: Record<string, string> = { ...labels, ...change.to }
    // The alerts of an application name its guest twice.
    if (moved.vmid && change.to?.guest) moved.vmid = change.to.guest.replace(/^\w+\//, '')
    const matchers = moves ? toRuleMatchers(moved) : undefined
    const outcome = matchers
      ? `${describeIgnoreRule({ matchers })} is ignored instead.`
      : `${describeIgnoreRule(rule)} is no longer ignored.`
    return [{ rule, matchers, sentence: `${change.sentence} ${outcome}` }]
  })
}

/** Describes what is ignored, such as `PveGuestDown for cluster home, guest qemu/104`. */
export function describeIgnoreRule({ matchers, risk }: Pick<Silence, 'matchers' | 'risk'>): string {
  if (risk !== undefined)
    return `Risk ${risk.id}${risk.subjects.length === 0 ? '' : ` for ${formatShortList(risk.subjects)}`}`
  const { alertname, severity: _severity, source: _source, ...subject } = getRuleLabels({ matchers })
  const parts = Object.entries(subject).flatMap(([label, value]) => (value === '' ? [] : `${label} ${value}`))
  return parts.length === 0 ? `${alertname}` : `${alertname} for ${parts.join(', ')}`
}

/** Returns a test for whether an alert is ignored. It also works for alerts that have no incident yet. */
export function createIgnoreFilter(silences: readonly Silence[]): (labels: Labels) => boolean {
  const rules = parseSilences(silences.filter(isIgnoreRule))
  return (labels) => rules.some(({ matchers }) => matchesAll(matchers, labels))
}
