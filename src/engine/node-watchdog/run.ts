import { buildClusterModel } from '../../core/cluster/model.ts'
import { markForRearming, nextNodeWatchdogStep, rearmIfExpired } from '../../core/node-watchdog/next-step.ts'
import { buildDisarmObservation } from '../../core/node-watchdog/observation.ts'
import type { DisarmObservation, DisarmStep, NodeInspection } from '../../core/node-watchdog/types.ts'
import type { ActionResult } from '../../core/state/features/cluster-actions.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import { elapsedMs, HOUR_MS, type Instant } from '../../core/time.ts'
import type { Action, Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { DisarmStore, NodeWatchdogProgress } from '../../ports/node-watchdog.ts'

export type DisarmRunDeps = {
  readonly clock: Clock
  /** Returns the cluster's client. Do not cache the result, because a configuration reload may replace the client. */
  readonly watch: () => ClusterWatch | undefined
  readonly shell: () => NodeShell | undefined
  readonly actions: Pick<Actions, 'perform'>
  readonly store: DisarmStore
  /** Returns the other operations that need HA to stay disarmed. */
  readonly owners: () => DisarmObservation['owners']
  readonly report: (row: DisarmRow, sentence: string, kind: 'begun' | 'disarmed' | 'armed' | 'trouble') => void
  /**
   * Reports that rearming the watchdog is overdue. It is called with an undefined `sentence` to clear the report once
   * the watchdog has been rearmed.
   */
  readonly reportRearmOverdue: (row: DisarmRow, sentence: string | undefined) => void
}

const POLL_MS = 2_000
const REARM_OVERDUE_MS = 300_000
const MAX_PROGRESS_STEPS = 100
const MAX_SLEEP_MS = HOUR_MS
const REFRESHED_SECTIONS = ['status', 'votes', 'qdevice', 'ha'] as const
/** The failure codes that a retry cannot fix. */
const PERMANENT_FAILURES: ReadonlySet<string> = new Set([
  'not-supported',
  'forbidden',
  'rejected',
  'not-found',
  'unauthorized',
])

/** Disarms and rearms one node's watchdog step by step. The run ends when it has undone all of its changes. */
export class DisarmRun {
  readonly #deps: DisarmRunDeps
  readonly #closing = new AbortController()
  #row: DisarmRow | undefined
  #nodeInspection: NodeInspection | undefined
  #steps: NodeWatchdogProgress['steps'] = []
  #lastStepId = 0
  #sleepAbort = new AbortController()
  #rearmOverdue = false
  #loop: Promise<void> = Promise.resolve()

  constructor(row: DisarmRow, deps: DisarmRunDeps, inspection?: NodeInspection) {
    this.#row = row
    this.#deps = deps
    this.#nodeInspection = inspection
  }

  start(): void {
    this.#loop = this.#runSteps()
  }

  /** Switches to a new request for the same node. The caller must already have stored the request. */
  replace(row: DisarmRow): void {
    const hasEnded = this.#row === undefined
    this.#row = row
    // Clear the progress messages of the earlier request, which may wrongly say that it is safe to work on the node.
    this.#steps = []
    this.#sleepAbort.abort()
    if (hasEnded) this.start()
  }

  get row(): DisarmRow | undefined {
    return this.#row
  }

  getProgress(): NodeWatchdogProgress {
    const row = this.#row
    const isInProgress = row !== undefined && row.settledAt === undefined
    return { row, isInProgress, steps: this.#steps }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#sleepAbort.abort()
    await this.#loop
  }

  async #runSteps(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      const before = this.#row
      if (before === undefined) return
      const row = rearmIfExpired(before, { now: this.#deps.clock.now() })
      if (row !== before) {
        // Rearm even if this write fails. The old record contains the same expired deadline, so rearming would still
        // resume after a restart.
        this.#saveRow(row)
        this.#addProgress(row.note)
        // If the deadline passed before disarming finished, report the cancellation, because an operator may still be
        // waiting for the watchdog to be disarmed.
        if (before.settledAt === undefined) this.#deps.report(row, row.note, 'trouble')
      }
      const observation = await this.#observe(row)
      // Discard the observation if a new request arrived or the run was closed during `#observe`.
      if (this.#row !== row || this.#closing.signal.aborted) continue
      await this.#executeStep(nextNodeWatchdogStep(row, observation), row, observation)
    }
  }

  async #observe(row: DisarmRow): Promise<DisarmObservation> {
    const { clock, owners, shell } = this.#deps
    const watch = this.#deps.watch()
    const isDisarmed = row.settledAt !== undefined && row.goal === 'disarmed'
    if (watch !== undefined && !isDisarmed) await watch.refresh(REFRESHED_SECTIONS)
    const now = clock.now()
    const views = watch?.views()
    return buildDisarmObservation(views === undefined ? undefined : buildClusterModel(views, now), {
      node: row.node,
      now,
      isReachable: shell()?.hasAccess(row.node) === true,
      owners: owners(),
      inside: this.#nodeInspection,
    })
  }

  async #executeStep(step: DisarmStep, row: DisarmRow, observation: DisarmObservation): Promise<void> {
    const { clock } = this.#deps
    switch (step.do) {
      case 'look':
        this.#nodeInspection = await this.#inspectNode(row.node)
        return
      case 'wait':
        this.#addProgress(step.sentence)
        this.#reportIfOverdue(row, step.sentence, observation.now)
        return this.#sleep(row)
      case 'disarm-ha':
        return this.#disarmHa(row, observation)
      case 'arm-ha':
        return this.#armHa(row)
      case 'act':
        return this.#runNodeCommand(step, row)
      case 'settle':
        this.#saveRow({ ...row, settledAt: clock.now(), note: step.sentence })
        this.#addProgress(step.sentence)
        this.#deps.report(row, step.sentence, 'disarmed')
        return
      case 'turn-back':
        this.#cancelDisarm(row, step.sentence)
        return
      case 'forget':
        return this.#removeRecord(row, step.sentence)
    }
  }

  /** Asks Proxmox HA to disarm. The record is stored first, so that the deadline for arming again survives a crash. */
  async #disarmHa(row: DisarmRow, observation: DisarmObservation): Promise<void> {
    // If another operation has already disarmed HA, use the disarm mode of that operation, because HA ignores a second
    // request.
    const existingOwner =
      observation.armedState === 'disarmed'
        ? observation.owners.find(({ mustRevertSetting }) => mustRevertSetting)
        : undefined
    const requestedRow = {
      ...row,
      mode: existingOwner?.mode ?? row.mode,
      mustRearmHa: true,
      askedAt: this.#deps.clock.now(),
      note: 'Asking HA to release the watchdogs.',
    }
    if (!this.#saveRow(requestedRow))
      return this.#cancelDisarm(row, 'Disarming was cancelled: the state database is not writable.')
    this.#addProgress(requestedRow.note)
    if (observation.trusted && observation.armedState === 'disarmed') return
    const result = await this.#perform('disarm', row, { do: 'quiet-ha', method: 'disarm', mode: row.mode })
    // Ignore a failure if the operator sent a new request for this node during the API call.
    if (result.outcome === 'done' || this.#row !== requestedRow) return
    this.#addProgress(result.sentence)
    // A refused request does not change HA's state. Restore the previous `mustRearmHa` instead of clearing it, because
    // an earlier request may have disarmed HA.
    if (PERMANENT_FAILURES.has(result.code))
      this.#cancelDisarm({ ...requestedRow, mustRearmHa: row.mustRearmHa }, result.sentence)
  }

  async #armHa(row: DisarmRow): Promise<void> {
    this.#saveRow({ ...row, askedAt: this.#deps.clock.now(), note: 'Re-arming HA.' })
    this.#addProgress('Re-arming HA.')
    const result = await this.#perform('arm-ha', row, { do: 'arm-ha', method: 'disarm' })
    if (result.outcome !== 'done') this.#addProgress(result.sentence)
  }

  async #runNodeCommand(step: Extract<DisarmStep, { readonly do: 'act' }>, row: DisarmRow): Promise<void> {
    const isSaved = this.#saveRow({ ...row, muxModified: true, note: step.sentence })
    if (!isSaved && row.goal === 'disarmed')
      return this.#cancelDisarm(row, 'Disarming was cancelled: the state database is not writable.')
    this.#addProgress(step.sentence)
    const purpose = row.goal === 'disarmed' ? 'disarm' : 'order'
    const result = await this.#perform(purpose, row, { do: 'on-node', node: row.node, act: step.muxAction })
    // Force a new inspection of the node, whatever the command returned.
    this.#nodeInspection = undefined
    if (result.outcome === 'done') return
    this.#addProgress(result.sentence)
    await this.#sleep(row)
  }

  #perform(purpose: Action['purpose'], { cluster }: DisarmRow, request: Action['request']): Promise<ActionResult> {
    return this.#deps.actions.perform({ purpose, cluster, request }, this.#closing.signal)
  }

  #cancelDisarm(row: DisarmRow, sentence: string): void {
    const rearmRow = markForRearming(row, { now: this.#deps.clock.now() }, sentence)
    this.#saveRow(rearmRow)
    this.#addProgress(sentence)
    this.#deps.report(rearmRow, sentence, 'trouble')
  }

  async #removeRecord(row: DisarmRow, sentence: string): Promise<void> {
    if (!this.#deps.store.remove(row)) {
      this.#addProgress(`${sentence} Could not update the state database; retrying.`)
      return this.#sleep(row)
    }
    this.#row = undefined
    this.#addProgress(sentence)
    if (this.#rearmOverdue) this.#deps.reportRearmOverdue(row, undefined)
    this.#rearmOverdue = false
    this.#deps.report(row, sentence, 'armed')
  }

  async #inspectNode(node: string): Promise<NodeInspection> {
    const result = await this.#deps.shell()?.inspect(node, this.#closing.signal)
    const at = this.#deps.clock.now()
    if (result === undefined) return { ok: false, at, sentence: `SSH is no longer configured for ${node}.` }
    return result.ok ? { ok: true, at, facts: result.facts } : { ok: false, at, sentence: result.sentence }
  }

  #saveRow(row: DisarmRow): boolean {
    const isSaved = this.#deps.store.put(row)
    this.#row = row
    return isSaved
  }

  /** Appends a progress step, unless it repeats the previous one. */
  #addProgress(sentence: string): void {
    if (this.#steps.at(-1)?.sentence === sentence) return
    this.#lastStepId += 1
    const step = { id: this.#lastStepId, at: this.#deps.clock.now(), sentence }
    this.#steps = [...this.#steps, step].slice(-MAX_PROGRESS_STEPS)
  }

  #reportIfOverdue(row: DisarmRow, sentence: string, now: Instant): void {
    if (row.goal !== 'armed' || elapsedMs(row.since, now) < REARM_OVERDUE_MS) return
    this.#rearmOverdue = true
    this.#deps.reportRearmOverdue(
      row,
      `Re-arming the watchdog on ${row.node} is taking longer than expected. ${sentence}`,
    )
  }

  /**
   * Sleeps until the next poll. A disarmed watchdog needs no polling, so in that case it sleeps until the rearm
   * deadline. The sleep never exceeds `MAX_SLEEP_MS`.
   */
  async #sleep(row: DisarmRow): Promise<void> {
    const { clock } = this.#deps
    const isDisarmed = row.settledAt !== undefined && row.goal === 'disarmed'
    const dueMs = row.rearmAt === undefined ? MAX_SLEEP_MS : Math.max(0, elapsedMs(clock.now(), row.rearmAt))
    this.#sleepAbort = new AbortController()
    if (this.#closing.signal.aborted) return
    await clock.sleep(isDisarmed ? Math.min(dueMs, MAX_SLEEP_MS) : POLL_MS, this.#sleepAbort.signal)
  }
}
