import type { PreStartReading } from '../../../../src/core/cluster/missed-starts.ts'
import type { ClusterViews, Section } from '../../../../src/core/cluster/types.ts'
import type { ClusterAction } from '../../../../src/core/state/features/cluster-actions.ts'
import type { ApiOutcome, ClusterWatch, TaskOutcome } from '../../../../src/ports/cluster.ts'

const NOT_SUPPORTED = { ok: false, code: 'not-supported', sentence: 'The fake does not do that.' } as const

/** A fake cluster client that returns the node data which a test has set. */
export class ScriptedWatch implements ClusterWatch {
  readonly cluster: string
  readonly started: string[] = []
  readonly refreshedSections: Section[] = []
  readonly listeners = new Set<() => void>()
  /** Called when a guest is started. Tests can replace it to control the result. */
  onStart: (guest: string, signal?: AbortSignal) => Promise<ApiOutcome<TaskOutcome>> = async () => ({
    ok: true,
    value: { upid: 'UPID', exitStatus: 'OK', ok: true },
  })
  #views: ClusterViews

  constructor(views: ClusterViews) {
    this.cluster = views.cluster
    this.#views = views
  }

  views(): ClusterViews {
    return this.#views
  }

  report(views: ClusterViews): void {
    this.#views = views
    for (const listener of this.listeners) listener()
  }

  subscribe(listener: () => void): () => void {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }

  stats() {
    return []
  }

  endpoints() {
    return []
  }

  async refresh(sections: readonly Section[]): Promise<void> {
    this.refreshedSections.push(...sections)
  }

  async journal() {
    return NOT_SUPPORTED
  }

  async history() {
    return NOT_SUPPORTED
  }

  async permissions() {
    return NOT_SUPPORTED
  }

  async wakeAddress() {
    return NOT_SUPPORTED
  }

  async migrationConstraints() {
    return NOT_SUPPORTED
  }

  /** Returns the state of a guest according to the node data that the test has set. */
  async inspectGuest(guest: string, node: string): Promise<ApiOutcome<PreStartReading>> {
    const view = this.#views.views[node]
    const config = view?.guests?.value[guest]
    if (config === undefined) return NOT_SUPPORTED
    return { ok: true, value: { config, tasks: (view?.tasks?.value ?? []).filter((task) => task.node === node) } }
  }

  runAction(action: ClusterAction, signal?: AbortSignal): Promise<ApiOutcome<TaskOutcome>> {
    if (action.do !== 'start-guest') return Promise.resolve(NOT_SUPPORTED)
    this.started.push(action.guest)
    return this.onStart(action.guest, signal)
  }

  async close(): Promise<void> {}
}
