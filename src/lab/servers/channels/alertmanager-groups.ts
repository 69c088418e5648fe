export type HeldAlert = {
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: Readonly<Record<string, string>>
  readonly fingerprint: string
  readonly startsMs: number
  readonly endsMs: number
  /** The end is `resolve_timeout`, since whoever posted it gave none. */
  readonly timeout: boolean
  readonly updatedMs: number
  readonly generatorUrl: string
}

/** Of the one route that there is. As Alertmanager's own, where a configuration says nothing. */
export type RouteTimes = {
  readonly groupBy: readonly string[]
  readonly groupWaitMs: number
  readonly groupIntervalMs: number
  readonly repeatIntervalMs: number
}
export const ROUTE: RouteTimes = {
  groupBy: ['alertname'],
  groupWaitMs: 30_000,
  groupIntervalMs: 300_000,
  repeatIntervalMs: 14_400_000,
}

/** What people receive: one notification, with every alert of its group. */
export type Notified = {
  readonly atMs: number
  readonly firing: readonly HeldAlert[]
  readonly resolved: readonly HeldAlert[]
}

type Group = { readonly alerts: Map<string, HeldAlert>; nextMs: number; hasFlushed: boolean }
type LogEntry = { readonly atMs: number; readonly firing: ReadonlySet<string>; readonly resolved: ReadonlySet<string> }

/** Groups without an alert are looked for this often. */
const CLEANUP_MS = 30_000

/**
 * How an Alertmanager gets from alerts to notifications: groups that are flushed at their times (dispatch/dispatch.go), and
 * a log of what was notified against which each flush is held (`DedupStage.needsUpdate` of notify/notify.go). Read in 0.25;
 * 0.34 decides the same. It works when it is asked, in the order of the times that have passed.
 */
export class AlertmanagerGroups {
  readonly notified: Notified[] = []
  readonly #route: RouteTimes
  readonly #groups = new Map<string, Group>()
  /** It is on disk there: a restart loses the alerts and keeps this. */
  readonly #log = new Map<string, LogEntry>()

  constructor(route: RouteTimes) {
    this.#route = route
  }

  insert(alert: HeldAlert, nowMs: number): void {
    this.advance(nowMs)
    const { groupBy, groupWaitMs } = this.#route
    const key = JSON.stringify(groupBy.map((name) => alert.labels[name] ?? ''))
    const known = this.#groups.get(key)
    const group =
      known === undefined || this.#isGone(known, nowMs)
        ? { alerts: new Map(), nextMs: nowMs + groupWaitMs, hasFlushed: false }
        : known
    this.#groups.set(key, group)
    group.alerts.set(alert.fingerprint, alert)
    // One that has waited for longer already is reported at once.
    if (!group.hasFlushed && alert.startsMs + groupWaitMs < nowMs) group.nextMs = nowMs
  }

  /** Does what is due by now. */
  advance(nowMs: number): void {
    for (;;) {
      const [next] = [...this.#groups].sort(([, a], [, b]) => a.nextMs - b.nextMs)
      if (next === undefined || next[1].nextMs > nowMs) return
      const [key, group] = next
      const atMs = group.nextMs
      group.nextMs += this.#route.groupIntervalMs
      group.hasFlushed = true
      this.#flush(key, group, atMs)
      if (this.#isGone(group, nowMs)) this.#groups.delete(key)
    }
  }

  /** Its next alert begins a new one, which waits for others again. */
  #isGone({ alerts, nextMs, hasFlushed }: Group, nowMs: number): boolean {
    return hasFlushed && alerts.size === 0 && nowMs - (nextMs - this.#route.groupIntervalMs) >= CLEANUP_MS
  }

  restart(): void {
    this.#groups.clear()
  }

  #flush(key: string, group: Group, atMs: number): void {
    const alerts = [...group.alerts.values()]
    if (alerts.length === 0) return
    const firing = alerts.filter(({ endsMs }) => endsMs > atMs)
    const resolved = alerts.filter(({ endsMs }) => endsMs <= atMs)
    if (this.#needsUpdate(this.#log.get(key), firing, resolved, atMs)) {
      this.notified.push({ atMs, firing, resolved })
      this.#log.set(key, { atMs, firing: idsOf(firing), resolved: idsOf(resolved) })
    }
    for (const { fingerprint } of resolved) group.alerts.delete(fingerprint)
  }

  #needsUpdate(
    entry: LogEntry | undefined,
    firing: readonly HeldAlert[],
    resolved: readonly HeldAlert[],
    atMs: number,
  ): boolean {
    // An alert that was never sent is not sent as resolved.
    if (entry === undefined) return firing.length > 0
    if (!firing.every(({ fingerprint }) => entry.firing.has(fingerprint))) return true
    if (firing.length === 0) return entry.firing.size > 0
    if (!resolved.every(({ fingerprint }) => entry.resolved.has(fingerprint))) return true
    return entry.atMs < atMs - this.#route.repeatIntervalMs
  }
}

function idsOf(alerts: readonly HeldAlert[]): ReadonlySet<string> {
  return new Set(alerts.map(({ fingerprint }) => fingerprint))
}
