import { memoizeByIdentity } from '../state/memoize.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { listViewsNewestFirst, type RatedView, seesNode } from './agreement.ts'
import { DEFAULT_POLL_MS } from './freshness.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { SECTION_TABLE } from './sections.ts'
import { getNodeReading, type TrustedReading, type TrustedViewContext } from './trusted-readings.ts'
import type { GuestResource, ReadError, Resources, Section } from './types.ts'

// A failed request decides no ring. For two minutes the last answer stands while the watchdog asks again. Probes, deadlines
// and alerts go on by that answer, but no action relies on it.

export const LAST_ANSWER_MS = 2 * MINUTE_MS

/** These failures say nothing about a guest or the token, and the next request may succeed. */
const PASSING_FAILURES: ReadonlySet<string> = new Set(['timeout', 'unreachable', 'peer-unreachable', 'server-error'])
/** An action on a guest rests on these sections, and on the storage of its node. */
const DECIDING_SECTIONS = ['status', 'resources', 'tasks', 'ha'] as const

export const isPassingFailure = (code: string) => PASSING_FAILURES.has(code)

/** Reports whether a section's answer of this age stands. Its two minutes begin with the poll that should have replaced it. */
export function isStanding(section: Section, ageMs = Number.POSITIVE_INFINITY, pollMs = DEFAULT_POLL_MS): boolean {
  const { interval } = SECTION_TABLE[section]
  return ageMs <= LAST_ANSWER_MS + ('polls' in interval ? interval.polls * pollMs : 0)
}

/** Reports whether a section is current, or its last answer stands. */
export function hasAnswer({ sections, pollMs }: ClusterModel, section: Section): boolean {
  return sections[section]?.fresh === true || isStanding(section, sections[section]?.ageMs, pollMs)
}

/** Returns the row that stands for a guest whose state is not known. `resources` is the list that has `row`. */
export function findLastAnswer(
  row: GuestResource,
  resources: TrustedReading<Resources>,
  context: TrustedViewContext,
): GuestModel['lastAnswer'] {
  const { viewComparison, views, pollMs } = context
  const isUsable = (view: RatedView, list: TrustedReading<Resources>) =>
    isStanding('status', view.ageMs, pollMs) && isStanding('resources', list.ageMs, pollMs)
  const own = viewComparison.views[row.node]
  if (own?.quorate === false) {
    // A node without quorum still knows which of its own guests run.
    const view = views.views[row.node]
    const list = view && getNodeReading(context, view, 'resources')
    const ownRow = list?.value.guests.find(({ id, node }) => id === row.id && node === row.node)
    if (list === undefined || ownRow?.status !== 'running' || !isUsable(own, list)) return undefined
    return { row: ownRow, ageMs: list.ageMs, hasQuorum: false }
  }
  const newest = listViewsNewestFirst(viewComparison).find(({ ageMs }) => ageMs !== undefined)
  if (!newest?.quorate || !seesNode(newest, row.node) || !isUsable(newest, resources)) return undefined
  return row.status === 'unknown' ? undefined : { row, ageMs: resources.ageMs, hasQuorum: true }
}

/** Reports whether a node without quorum lists one of its guests as stopped, and its tasks would show who has stopped it. */
export function isListedAsStopped({ id, node }: GuestResource, context: TrustedViewContext): boolean {
  const view = context.views.views[node]
  if (view === undefined || context.viewComparison.views[node]?.viewQuality !== 'no-quorum') return false
  const list = getNodeReading(context, view, 'resources')
  if (!list?.fresh || !getNodeReading(context, view, 'tasks')?.fresh) return false
  return list.value.guests.some((own) => own.id === id && own.node === node && own.status === 'stopped')
}

/** Returns a guest as its last answer shows it, if its state is not known otherwise. */
export function withLastAnswer(guest: GuestModel): GuestModel {
  if (guest.lastAnswer === undefined || guest.running !== undefined) return guest
  const { row, ageMs } = guest.lastAnswer
  const { status, tags, lock } = row
  const running = status !== 'stopped'
  return { ...guest, row, ageMs, tags, lock, running, frozen: running && status !== 'running' ? status : undefined }
}

/** Returns the model by which guests are probed and assessed. Whatever acts on a guest has to read the cluster again. */
export const withLastAnswers = memoizeByIdentity((model: ClusterModel): ClusterModel => {
  if (!model.guests.some(({ lastAnswer }) => lastAnswer)) return model
  const storages = model.storages.map((storage) => ({ ...storage, active: storage.active ?? storage.lastActive }))
  return { ...model, guests: model.guests.map(withLastAnswer), storages }
})

/** Returns the failure of a request whose last answer stands, and on which an action on a guest of `node` would rely. */
export function findFailedRequest(model: ClusterModel, node?: string): ReadError | undefined {
  const asked = model.nodes.filter(({ name }) => model.viewComparison.views[name]?.quorate === true)
  const failed = DECIDING_SECTIONS.find(
    (section) => hasAnswer(model, section) && asked.every(({ errors }) => errors[section] !== undefined),
  )
  if (failed !== undefined) return asked[0]?.errors[failed]
  const own = asked.find(({ name }) => name === node)
  return isStanding('storage', own?.sectionAgesMs.storage, model.pollMs) ? own?.errors.storage : undefined
}

/** Times the failures of requests that are no section of the model, such as that for the address of a guest. */
export class RequestFailures {
  readonly #byKey = new Map<string, { readonly since: Instant; readonly lastAt: Instant }>()

  /** Records how a request has ended, and reports whether its last answer stands in for a failure. */
  record(key: string, hasFailed: boolean, now: Instant): boolean {
    // A request that has not been repeated begins anew with its next failure.
    for (const [each, { lastAt }] of this.#byKey) if (elapsedMs(lastAt, now) > LAST_ANSWER_MS) this.#byKey.delete(each)
    if (!hasFailed) {
      this.#byKey.delete(key)
      return false
    }
    const { since = now } = this.#byKey.get(key) ?? {}
    this.#byKey.set(key, { since, lastAt: now })
    return elapsedMs(since, now) < LAST_ANSWER_MS
  }
}
