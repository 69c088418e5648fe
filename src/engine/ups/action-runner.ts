import type { ActionOf, ActionResult, ClusterAction, HaRequestedState, PlanAction } from '../../core/cluster/actions.ts'
import { judgeCluster } from '../../core/cluster/model.ts'
import { holdingNodes } from '../../core/node-watchdog/holding.ts'
import type { Result } from '../../core/result.ts'
import type { At } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ActOutcome, ApiOutcome, ClusterWatch, TaskEnd } from '../../ports/cluster.ts'
import type { NodeShell, ShellFailure } from '../../ports/node-shell.ts'
import type { PlanActions } from '../../ports/ups.ts'

export type ActionRunnerParts = {
  readonly clock: Clock
  readonly watches: () => readonly ClusterWatch[]
  /** Ends all waiting for results. */
  readonly closing?: AbortSignal
  readonly shells?: () => readonly NodeShell[]
  /** A magic packet of our own. */
  readonly wake?: (mac: string) => Promise<{ readonly ok: boolean; readonly sentence?: string }>
}

type Action = ClusterAction & Pick<PlanAction, 'id' | 'cluster' | 'limitMs'>

const LOOK_EVERY_MS = 2_000

const DONE: ActionResult = { outcome: 'done', code: 'done', sentence: 'It is done.' }

/**
 * Runs the actions of a plan within their time limit: hands each to the cluster's API, to SSH or to Wake-on-LAN, and
 * verifies what can be verified, since an order that was accepted has not taken effect yet.
 */
export class ActionRunner implements PlanActions {
  readonly #parts: ActionRunnerParts

  constructor(parts: ActionRunnerParts) {
    this.#parts = parts
  }

  async run(action: Action): Promise<ActionResult> {
    const limit = new AbortController()
    const unclear: ActionResult = { outcome: 'unclear', code: 'timeout', sentence: 'The action timed out.' }
    const { clock, closing = limit.signal } = this.#parts
    const timeout = clock.sleep(action.limitMs, AbortSignal.any([limit.signal, closing])).then(() => unclear)
    try {
      return await Promise.race([this.#run(action, limit.signal), timeout])
    } catch (error) {
      return failed('mistake', error instanceof Error ? error.message : String(error))
    } finally {
      limit.abort()
    }
  }

  async #run(action: Action, signal: AbortSignal): Promise<ActionResult> {
    const watch = this.#parts.watches().find(({ cluster }) => cluster === action.cluster)
    // These two work without the API.
    if (action.do === 'shutdown-node' && action.by === 'ssh')
      return this.#shutDownBySsh(action.cluster, action.node, signal)
    if (action.do === 'wake') return this.#wake(watch, action, signal)
    if (watch === undefined) return failed('not-configured', `No Proxmox cluster is configured for ${action.cluster}.`)
    const outcome = await watch.act(action, signal)
    if (action.do === 'stop-guest') return this.#verifyStopped(watch, action.guest, outcome, signal)
    if (action.do === 'start-guest') return verifyStarted(watch, action.guest, outcome)
    if (!outcome.ok) return failedBy(outcome)
    if (action.do === 'migrate-guest' && outcome.value?.ok !== true) return taskFailed('not-migrated', outcome.value)
    return action.do === 'quiet-ha' || action.do === 'arm-ha' ? this.#verifyHa(watch, action, signal) : DONE
  }

  async #shutDownBySsh(cluster: string, node: string, signal: AbortSignal): Promise<ActionResult> {
    const shell = this.#parts.shells?.().find((each) => each.cluster === cluster && each.reaches(node))
    if (shell === undefined) return failed('not-configured', `SSH is not configured for ${node}.`)
    return resultOfShell(await shell.act(node, 'shut-down', signal))
  }

  async #wake(watch: ClusterWatch | undefined, action: ActionOf<'wake'>, signal: AbortSignal): Promise<ActionResult> {
    const sent = action.mac === undefined ? undefined : await this.#parts.wake?.(action.mac)
    const asked = await watch?.act(action, signal)
    if (sent?.ok === true || asked?.ok === true) return DONE
    if (asked !== undefined) return failedBy(asked)
    return failed('not-configured', sent?.sentence ?? 'Waking it needs its MAC address or another running node.')
  }

  async #verifyHa(
    watch: ClusterWatch,
    action: ActionOf<'quiet-ha' | 'arm-ha'>,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    for (;;) {
      await watch.refresh(['ha'])
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'HA has not applied the change yet.' }
      if (hasFollowed(watch, action, this.#parts.clock.now())) return DONE
      await this.#parts.clock.sleep(LOOK_EVERY_MS, signal)
    }
  }

  async #verifyStopped(
    watch: ClusterWatch,
    guest: string,
    outcome: ActOutcome,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    for (;;) {
      await watch.refresh(['resources'])
      const running = isRunning(watch, guest)
      if (running === false) return DONE
      if (!outcome.ok) return failedBy(outcome)
      if (outcome.value?.ok !== true) return taskFailed('not-stopped', outcome.value)
      if (running === undefined) return DONE
      // A task that only asks HA to stop it succeeds at once.
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'It is still running.' }
      await this.#parts.clock.sleep(LOOK_EVERY_MS, signal)
    }
  }
}

async function verifyStarted(watch: ClusterWatch, guest: string, outcome: ActOutcome): Promise<ActionResult> {
  await watch.refresh(['resources'])
  if (isRunning(watch, guest) === true) return DONE
  if (!outcome.ok) return failedBy(outcome)
  return outcome.value?.ok === true ? DONE : taskFailed('not-started', outcome.value)
}

/**
 * HA is disarmed once every LRM has let go, too. What is ignored is out of its hands once the manager has dropped it, a
 * round after it was asked: until then it starts again what is stopped.
 */
function hasFollowed(watch: ClusterWatch, action: ActionOf<'quiet-ha' | 'arm-ha'>, now: At): boolean {
  const views = Object.values(watch.views().views)
  const ha = views.flatMap(({ ha: read }) => (read?.value.quorate === true ? [read] : []))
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

export function resultOfShell(outcome: Result<unknown, ShellFailure>): ActionResult {
  if (outcome.ok) return DONE
  const { code, sentence, mayHaveHappened } = outcome
  return mayHaveHappened ? { outcome: 'unclear', code, sentence } : failed(code, sentence)
}

function failed(code: string, sentence: string): ActionResult {
  return { outcome: 'failed', code, sentence }
}

/** A call that was not answered may have arrived. */
function failedBy(outcome: Extract<ApiOutcome<unknown>, { ok: false }>): ActionResult {
  const isLost = outcome.code === 'timeout' || outcome.code === 'unreachable' || outcome.code === 'aborted'
  return { outcome: isLost ? 'unclear' : 'failed', code: outcome.code, sentence: outcome.sentence }
}

function taskFailed(code: string, end: TaskEnd | undefined): ActionResult {
  return failed(code, `The task ended with: ${end?.exitStatus ?? 'unknown status'}.`)
}
