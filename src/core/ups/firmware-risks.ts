import { runsWatchdog } from '../dependencies/queries.ts'
import { wouldBlackoutShow } from '../power/blackout.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import { dependsOnWaking, isStartedAfterBlackout, predictFirmware, predictStartAfterCut } from '../start/start.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { listStagedHosts } from './remaining.ts'

/** Lists the hosts that would stay off once they have lost power, and those for which nothing can show that they boot. */
export function listFirmwareRisks(state: State): Risk[] {
  const stagedHosts = new Set(listStagedHosts(state))
  return state.policy.hosts.flatMap(
    (host) => findFailedStartRisk(state, host) ?? findFirmwareRisk(state, host, stagedHosts.has(host.name)) ?? [],
  )
}

function findFailedStartRisk(state: State, host: HostPolicy): Risk | undefined {
  const { name, levels } = host
  const start = predictStartAfterCut(state, host)
  if (levels.length === 0 || (start !== 'failed-test' && start !== 'stayed-off')) return undefined
  const sentence = `${name} did not boot after its last power cycle, so it would stay off after a hang or a power failure.`
  const drainFlag = state.policy.updates?.hosts.includes(name) ? ' --drain' : ''
  return createRisk('start-failed', sentence, { subjects: [name], command: `outlets verify ${name}${drainFlag}` })
}

function findFirmwareRisk(state: State, host: HostPolicy, isStaged: boolean): Risk | undefined {
  const { name, cluster, levels, mayBeOff } = host
  const firmware = predictFirmware(state, host, isStaged ? 'shutdown' : 'cut')
  if (firmware === 'boots' || mayBeOff) return undefined
  const subjects = [name]
  const isOwn = runsWatchdog(state, name) === 'yes'
  if (firmware === 'stays-off' && (isOwn || (!isStaged && !wouldBeWoken(state, host)))) {
    const sentence = `The firmware of ${name} stays off when power returns, and nothing would start it after a blackout.`
    const withWaking = { ...state, policy: { ...state.policy, wakeAfterBlackout: true } }
    const waking = { cause: 'waking', remedy: 'Set `recovery.wakeAfterBlackout: true`.' }
    const canBeWoken = !isOwn && wouldBeWoken(withWaking, host)
    return createRisk('firmware-stays-off', sentence, { subjects, ...(canBeWoken && waking) })
  }
  const needsWaking = !isOwn && dependsOnWaking(state, name)
  // The test of an outlet settles the question, unless it had the help of packets that would not follow a blackout.
  const hadHelp = state.hosts[name]?.starts?.cut?.startedBy === 'wake' && !wouldBeWoken(state, host)
  const isUntestable = isOwn || levels.length === 0 || needsWaking || (hadHelp && !isStaged)
  if (!isUntestable || !(isStaged || getClusterFeeds(state).peers[cluster]?.nodes.includes(name))) return undefined
  const note = needsWaking ? ' Many network cards forget Wake-on-LAN without power.' : ''
  return createRisk('boot-untested', `It is untested whether ${name} starts again after it has lost power.${note}`, {
    subjects,
  })
}

/** The watchdog wakes a host only if it can tell the blackout from a reset of its own node. */
function wouldBeWoken(state: State, host: HostPolicy): boolean {
  const bootingNodes = state.policy.hosts.filter(
    (other) =>
      other.name !== host.name &&
      getClusterFeeds(state).peers[other.cluster]?.nodes.includes(other.name) &&
      predictFirmware(state, other, 'cut') !== 'stays-off',
  )
  return isStartedAfterBlackout(state, host) && wouldBlackoutShow(state, host, bootingNodes.length)
}
