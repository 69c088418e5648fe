import type { ClusterViews } from '../../src/core/cluster/types.ts'
import type {
  ApiCallStats,
  ApiOutcome,
  ClusterWatch,
  EndpointState,
  HistoryPoint,
  HistoryQuery,
  TaskOutcome,
} from '../../src/ports/cluster.ts'

const REFUSED = { ok: false, code: 'not-supported', sentence: 'This test asks for nothing like it.' } as const

/** A fake `ClusterWatch` that returns the views a test gives it, and records history queries. */
export class FakeCluster implements ClusterWatch {
  known: ClusterViews
  pollMs = 15_000
  counted: ApiCallStats[] = []
  asked: HistoryQuery[] = []
  past: (query: HistoryQuery) => ApiOutcome<readonly HistoryPoint[]> | Promise<ApiOutcome<readonly HistoryPoint[]>> =
    () => ({ ok: true, value: [] })

  constructor(views: ClusterViews) {
    this.known = views
  }

  get cluster(): string {
    return this.known.cluster
  }

  views(): ClusterViews {
    return this.known
  }

  subscribe(): () => void {
    return () => {}
  }

  stats(): readonly ApiCallStats[] {
    return this.counted
  }

  endpoints(): readonly EndpointState[] {
    return []
  }

  async refresh(): Promise<void> {}

  async journal() {
    return REFUSED
  }

  async history(query: HistoryQuery): Promise<ApiOutcome<readonly HistoryPoint[]>> {
    this.asked.push(query)
    return this.past(query)
  }

  async permissions() {
    return REFUSED
  }

  async wakeAddress() {
    return REFUSED
  }

  async inspectGuest() {
    return REFUSED
  }

  async migrationConstraints() {
    return REFUSED
  }

  async runAction(): Promise<ApiOutcome<TaskOutcome>> {
    return REFUSED
  }

  async close(): Promise<void> {}
}
