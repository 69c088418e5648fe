import { judgeCluster } from '../../core/cluster/model.ts'
import { holdingNodes } from '../../core/node-watchdog/holding.ts'
import type { At } from '../../core/time.ts'
import type { ActionResult, HaRequestedState, PlanAction } from '../../core/ups/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ApiOutcome, ClusterWatch } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { PlanActions } from '../../ports/ups.ts'

export type ActionRunnerParts = {
  readonly clock: Clock
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
  /** A magic packet of our own. */
  readonly wake: (mac: string) => Promise<{ readonly ok: boolean; readonly sentence?: string }>
}

const LOOK_EVERY_MS = 2_000

const DONE: ActionResult = { outcome: 'done', code: 'done', sentence: 'It is done.' }

/**
 * Carries out what the plan for power failures asks, by the API of Proxmox, by SSH and by magic packets, and reads back
 * what can be read back: an order that was taken is not yet one that was followed.
 */
export class ActionRunner implements PlanActions {
  readonly #parts: ActionRunnerParts

  constructor(parts: ActionRunnerParts) {
    this.#parts = parts
  }

  async run(action: PlanAction): Promise<ActionResult> {
    const limit = new AbortController()
    const unclear: ActionResult = { outcome: 'unclear', code: 'timeout', sentence: 'It did not end in time.' }
    const timeout = this.#parts.clock.sleep(action.limitMs, limit.signal).then(() => unclear)
    try {
      return await Promise.race([this.#run(action, limit.signal), timeout])
    } catch (error) {
      return failed('mistake', error instanceof Error ? error.message : String(error))
    } finally {
      limit.abort()
    }
  }

  #run(action: PlanAction, signal: AbortSignal): Promise<ActionResult> {
    switch (action.do) {
      case 'quiet-ha':
      case 'arm-ha':
        return this.#ha(action, signal)
      case 'ceph-flags':
        return this.#ceph(action, signal)
      case 'stop-guest':
        return this.#stopGuest(action, signal)
      case 'start-guest':
        return this.#startGuest(action, signal)
      case 'shutdown-node':
        return this.#shutdownNode(action, signal)
      case 'wake':
        return this.#wake(action, signal)
      case 'replicate':
        return this.#by(action.cluster, (watch) =>
          watch.actOnPower({ do: 'replicate', node: action.node, job: action.job }, signal),
        )
    }
  }

  async #ha(action: Extract<PlanAction, { do: 'quiet-ha' | 'arm-ha' }>, signal: AbortSignal): Promise<ActionResult> {
    const watch = this.#watch(action.cluster)
    if (watch === undefined) return unknownCluster(action.cluster)
    const isQuiet = action.do === 'quiet-ha'
    const asked =
      action.way === 'disarm' ? await askWhole(watch, isQuiet, signal) : await askEach(watch, action, signal)
    if (!asked.ok) return failedBy(asked)
    for (;;) {
      await watch.refresh(['ha'])
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'HA has not followed yet.' }
      if (hasFollowed(watch, action, this.#parts.clock.now())) return DONE
      await this.#parts.clock.sleep(LOOK_EVERY_MS, signal)
    }
  }

  async #ceph(action: Extract<PlanAction, { do: 'ceph-flags' }>, signal: AbortSignal): Promise<ActionResult> {
    const { cluster, set, flags } = action
    const watch = this.#watch(cluster)
    if (watch === undefined) return unknownCluster(cluster)
    for (const flag of flags) {
      const outcome = await watch.actOnPower({ do: 'ceph-flag', flag, set }, signal)
      if (!outcome.ok) return failedBy(outcome)
    }
    return DONE
  }

  async #stopGuest(errand: Extract<PlanAction, { do: 'stop-guest' }>, signal: AbortSignal): Promise<ActionResult> {
    const { cluster, guest, node, timeoutMs, force } = errand
    const watch = this.#watch(cluster)
    if (watch === undefined) return unknownCluster(cluster)
    const forced = force === true ? { force } : {}
    const action = { do: 'stop-guest', guest, node, timeoutS: timeoutMs / 1_000, ...forced } as const
    const outcome = await watch.actOnPower(action, signal)
    for (;;) {
      await watch.refresh(['resources'])
      const running = isRunning(watch, guest)
      if (running === false) return DONE
      if (!outcome.ok) return failedBy(outcome)
      const status = outcome.value?.exitStatus ?? 'no word of its end'
      if (outcome.value?.ok !== true) return failed('not-stopped', `The task ended with: ${status}.`)
      if (running === undefined) return DONE
      // A task that only asks HA to stop it ends well at once.
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'It still runs.' }
      await this.#parts.clock.sleep(LOOK_EVERY_MS, signal)
    }
  }

  async #startGuest(action: Extract<PlanAction, { do: 'start-guest' }>, signal: AbortSignal): Promise<ActionResult> {
    const { cluster, guest, node } = action
    const watch = this.#watch(cluster)
    if (watch === undefined) return unknownCluster(cluster)
    const outcome = await watch.startGuest(guest, node, signal)
    await watch.refresh(['resources'])
    if (isRunning(watch, guest) === true) return DONE
    if (!outcome.ok) return failedBy(outcome)
    return outcome.value.ok ? DONE : failed('not-started', `The task ended with: ${outcome.value.exitStatus}.`)
  }

  async #shutdownNode(
    action: Extract<PlanAction, { do: 'shutdown-node' }>,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    const { cluster, node, by } = action
    if (by === 'api') return this.#by(cluster, (watch) => watch.actOnPower({ do: 'shutdown-node', node }, signal))
    const shell = this.#parts.shells().find((each) => each.cluster === cluster && each.reaches(node))
    if (shell === undefined) return failed('not-configured', `${node} cannot be reached by SSH: it is not configured.`)
    const outcome = await shell.act(node, 'shut-down', signal)
    if (outcome.ok) return DONE
    const { code, sentence, mayHaveHappened } = outcome
    return mayHaveHappened ? { outcome: 'unclear', code, sentence } : failed(code, sentence)
  }

  async #wake({ cluster, node, mac }: Extract<PlanAction, { do: 'wake' }>, signal: AbortSignal): Promise<ActionResult> {
    const sent = mac === undefined ? undefined : await this.#parts.wake(mac)
    const watch = this.#watch(cluster)
    const asked = await watch?.actOnPower({ do: 'wake-node', node }, signal)
    if (sent?.ok === true || asked?.ok === true) return DONE
    if (asked !== undefined && !asked.ok) return failedBy(asked)
    return failed(
      'not-configured',
      sent?.sentence ?? 'Neither a hardware address nor a living node is there to wake it.',
    )
  }

  async #by(cluster: string, act: (watch: ClusterWatch) => Promise<ApiOutcome<unknown>>): Promise<ActionResult> {
    const watch = this.#watch(cluster)
    if (watch === undefined) return unknownCluster(cluster)
    const outcome = await act(watch)
    return outcome.ok ? DONE : failedBy(outcome)
  }

  #watch(cluster: string): ClusterWatch | undefined {
    return this.#parts.watches().find((watch) => watch.cluster === cluster)
  }
}

function askWhole(watch: ClusterWatch, isQuiet: boolean, signal: AbortSignal): Promise<ApiOutcome<unknown>> {
  return isQuiet ? watch.disarmHa('ignore', signal) : watch.armHa(signal)
}

async function askEach(
  watch: ClusterWatch,
  action: Extract<PlanAction, { do: 'quiet-ha' | 'arm-ha' }>,
  signal: AbortSignal,
): Promise<ApiOutcome<unknown>> {
  for (const { sid, request } of action.services) {
    const state = action.do === 'quiet-ha' ? 'ignored' : request
    const outcome = await watch.actOnPower({ do: 'ha-state', sid, state }, signal)
    if (!outcome.ok) return outcome
  }
  return { ok: true, value: undefined }
}

/**
 * Disarmed is HA once every LRM has let go, too. What is ignored is out of its hands once the manager has dropped it, a
 * round after it was asked: until then it starts again what is stopped.
 */
function hasFollowed(
  watch: ClusterWatch,
  action: Extract<PlanAction, { do: 'quiet-ha' | 'arm-ha' }>,
  now: At,
): boolean {
  const views = Object.values(watch.views().views)
  const ha = views.flatMap(({ ha: told }) => (told?.value.quorate === true ? [told] : []))
  const newest = ha.sort((a, b) => b.at.wallMs - a.at.wallMs)[0]?.value
  if (newest === undefined) return false
  const isQuiet = action.do === 'quiet-ha'
  if (action.way === 'disarm') {
    if (!isQuiet) return newest.armed === 'armed' || newest.armed === 'standby'
    return newest.armed === 'disarmed' && holdingNodes(judgeCluster(watch.views(), now)).length === 0
  }
  const isAs = ({ sid, request }: HaRequestedState): boolean => {
    const service = newest.services.find((each) => each.sid === sid)
    const isIgnored = service === undefined || service.state === 'ignored'
    return isQuiet ? isIgnored : service?.requestState === request
  }
  return action.services.every(isAs)
}

function isRunning(watch: ClusterWatch, guest: string): boolean | undefined {
  const rows = Object.values(watch.views().views).flatMap(({ resources }) =>
    resources === undefined ? [] : [resources],
  )
  const newest = rows.sort((a, b) => b.at.wallMs - a.at.wallMs)[0]?.value
  const found = newest?.guests.find(({ id }) => id === guest)
  return found === undefined ? undefined : found.status === 'running'
}

function failed(code: string, sentence: string): ActionResult {
  return { outcome: 'failed', code, sentence }
}

/** A call that was not answered may have arrived. */
function failedBy(outcome: Extract<ApiOutcome<unknown>, { ok: false }>): ActionResult {
  const isLost = outcome.code === 'timeout' || outcome.code === 'unreachable' || outcome.code === 'aborted'
  return { outcome: isLost ? 'unclear' : 'failed', code: outcome.code, sentence: outcome.sentence }
}

function unknownCluster(cluster: string): ActionResult {
  return failed('not-configured', `No Proxmox cluster is configured for ${cluster}.`)
}
