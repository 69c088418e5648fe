import type { NodeBoot } from '../../cluster/boot-start.ts'
import { START_GRACE_S } from '../../cluster/boots.ts'
import { findLastReboot, type StopEvidence } from '../../cluster/guest-stops.ts'
import { listBulkStops } from '../../cluster/guest-tasks.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { getNodeTimes, STATUS_LAG_S } from '../../cluster/node-times.ts'
import type { NodeRun, NodeRuns, RecordedBoot } from '../../cluster/readiness-facts.ts'
import { findStartall, type StartallEvidence } from '../../cluster/startall.ts'
import { listNodeStorages } from '../../cluster/storage-problems.ts'
import { wasBootAfterBlackout } from '../../power/blackout.ts'
import { isExpectedReboot } from '../../reboots/severity.ts'
import { findEventHost } from '../../state/node-hosts.ts'
import { addMs, DAY_S, MINUTE_S } from '../../time.ts'

// This file keeps the facts about a node that the repair of its guests needs later. Times are in seconds on its clock.

type NodeEvidence = StopEvidence & StartallEvidence

const MEMORY_S = 2 * DAY_S
const MAX_BOOTS = 50
/** The verdict on a reboot, and the boots of slower nodes, arrive within this time. */
const EXPLANATION_S = 15 * MINUTE_S
/** A storage can fail a little earlier than its node, for the same reason. */
const SAME_OUTAGE_S = 5 * MINUTE_S

/** Returns `before` itself if nothing has changed. */
export function updateNodeRuns(before: NodeRuns, evidence: NodeEvidence): NodeRuns {
  const entries = evidence.model.nodes.map(
    ({ name, online }) => [name, online ? updateNodeRun(name, before[name], evidence) : before[name]] as const,
  )
  const hasNodeLeft = Object.keys(before).some((known) => entries.every(([name]) => name !== known))
  return !hasNodeLeft && entries.every(([name, run]) => run === before[name]) ? before : Object.fromEntries(entries)
}

function updateNodeRun(node: string, before: NodeRun | undefined, evidence: NodeEvidence): NodeRun {
  const { model } = evidence
  const { nowS } = getNodeTimes(model, node)
  const run = before ?? { sinceS: nowS, boots: [], absentStorages: {} }
  const boots = updateBoots(node, run, evidence)
  // A storage that is inactive at the first look may have been so for long.
  const absentS = before === undefined ? nowS - DAY_S : nowS + SAME_OUTAGE_S
  // An entry outlasts its storage, because an owner may disable one that has failed.
  const absent = new Map(Object.entries(run.absentStorages).filter(([, atS]) => nowS - atS < MEMORY_S))
  for (const { storage, active } of listNodeStorages(node, model)) {
    if (active) absent.delete(storage)
    else absent.set(storage, run.absentStorages[storage] ?? absentS)
  }
  const known = Object.keys(run.absentStorages)
  const isSame = before?.boots === boots && known.length === absent.size && known.every((name) => absent.has(name))
  return isSame ? before : { ...run, boots, absentStorages: Object.fromEntries(absent) }
}

function updateBoots(node: string, run: NodeRun, evidence: NodeEvidence): NodeRun['boots'] {
  const { nowS, bootedS = 0, bootId } = getNodeTimes(evidence.model, node)
  const known = findCurrentBoot(run, node, evidence.model)
  const last = run.boots.findLast((each) => each !== known)
  const startall = known === undefined || known.state === 'running' ? findStartall(node, evidence, last) : undefined
  const boot = known ?? (startall && { ...startall, bootedS, bootId, isAfterFailure: bootedS > run.sinceS })
  if (boot === undefined) return run.boots
  const earlier = run.boots.filter((each) => each !== known && Math.abs(nowS - each.atS) < MEMORY_S)
  // The task has turned out to be a person's bulk start, or has to be looked up again.
  if (boot.state === 'running' && startall === undefined) return earlier
  const mayBeExplained = known === undefined || nowS - boot.atS < EXPLANATION_S
  const isAfterFailure =
    boot.isAfterFailure && !(mayBeExplained && isExplained(node, earlier.at(-1)?.atS ?? run.sinceS, evidence))
  const { state } = startall ?? boot
  if (state === known?.state && isAfterFailure === known.isAfterFailure) return run.boots
  return [...earlier, { ...boot, state, isAfterFailure }].slice(-MAX_BOOTS)
}

/** Returns the record of the boot that a node is in. The boot ID still matches after its clock has been set. */
export function findCurrentBoot(run: NodeRun | undefined, node: string, model: ClusterModel): RecordedBoot | undefined {
  const last = run?.boots.at(-1)
  const { bootedS, bootId } = getNodeTimes(model, node)
  if (last === undefined || bootedS === undefined) return undefined
  const isCurrent = bootId && last.bootId ? bootId === last.bootId : last.atS >= bootedS - STATUS_LAG_S
  return isCurrent ? last : undefined
}

/** A gate counts as closed until `startall` begins or is overdue. `timeoutMs` is undefined if the node has no gate. */
export function findGateState(
  node: string,
  model: ClusterModel,
  nodeRuns: NodeRuns,
  timeoutMs: number | undefined,
): NodeBoot['gate'] {
  if (timeoutMs === undefined) return undefined
  const { nowS, bootedS = 0 } = getNodeTimes(model, node)
  const isOverdue = nowS - bootedS > timeoutMs / 1000 + START_GRACE_S
  return isOverdue || findCurrentBoot(nodeRuns[node], node, model) !== undefined ? 'open' : 'closed'
}

/**
 * Reports whether a node's current boot followed a shutdown, a test, a known self-fence or a known blackout. It was
 * running at `aliveS`.
 */
function isExplained(node: string, aliveS: number, evidence: NodeEvidence): boolean {
  const { state, model, tasks } = evidence
  const { isClean, verdict } = findLastReboot(node, evidence) ?? {}
  if (isClean || verdict?.cause === 'timer-test' || verdict?.plannedAs !== undefined) return true
  if (verdict?.cause === 'quorum-loss-fence' && verdict.confidence !== 'possible') return true
  // The journal may be unavailable, but a node that shuts down also stops its guests.
  const { bootedS = 0 } = getNodeTimes(model, node)
  if (listBulkStops(tasks, node).some(({ user, startS }) => user === 'root@pam' && aliveS < startS && startS < bootedS))
    return true
  const { cluster } = model
  const wasPlanned = (name: string) => {
    const reboot = findLastReboot(name, evidence)
    return reboot !== undefined && isExpectedReboot(reboot.verdict)
  }
  const otherBoots = model.nodes.flatMap(({ name }) =>
    name === node || wasPlanned(name) ? [] : (findBootTime(name, model) ?? []),
  )
  const at = findBootTime(node, model) ?? model.at
  const lastLifeAt = addMs(at, (aliveS - bootedS) * 1000)
  const host = findEventHost(state, cluster, node)
  return wasBootAfterBlackout(state, { cluster, host, at, lastLifeAt, otherBoots, cause: verdict?.cause }, model.at)
}

function findBootTime(node: string, model: ClusterModel) {
  const { nowS, bootedS } = getNodeTimes(model, node)
  return bootedS === undefined ? undefined : addMs(model.at, (bootedS - nowS) * 1000)
}
