import type { GuestRow } from '../../api/page.ts'
import { assessGuest, explainDelay, isExpectedToRun, isWaived } from '../../core/assessment/assess.ts'
import type { GuestAssessment } from '../../core/assessment/types.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { toGuestRecordKey } from '../../core/problems/down/guests.ts'
import { isReportedDown } from '../../core/queries/guest-reports.ts'
import { nodeToHostName } from '../../core/state/node-hosts.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { getCheckContext } from './cluster-models.ts'

type DisplayState = Pick<GuestRow, 'state' | 'tone'>

const DOWN: DisplayState = { state: 'down', tone: 'critical' }
const SHUT_DOWN: DisplayState = { state: 'shut down', tone: 'warning' }
const STOPPED: DisplayState = { state: 'stopped', tone: 'unknown' }

/** Returns a function that gives the state of a guest in this cluster, as every screen shows it. */
export function createGuestStateReader(daemon: Daemon, model: ClusterModel): (guest: GuestModel) => DisplayState {
  const state = daemon.state()
  const context = getCheckContext(model)
  const downRecords = new Map(daemon.alerting?.recallProblems?.().down?.records.map((record) => [record.key, record]))

  /** An excuse only keeps a new alert from firing, so it does not hide a failure that has been reported. */
  function isUnexcused({ id }: GuestModel, assessment: GuestAssessment): boolean {
    if (isWaived(assessment)) return false
    return explainDelay(assessment) === undefined || isReportedDown(state, `${model.cluster}/${id}`)
  }

  function describeFrozen(guest: GuestModel, assessment: GuestAssessment): DisplayState {
    const { id, frozen = '' } = guest
    const isFailure =
      assessment.cause === 'person' ? isReportedDown(state, `${model.cluster}/${id}`) : isUnexcused(guest, assessment)
    return isFailure ? { state: 'frozen', tone: 'critical' } : { state: frozen, tone: 'unknown' }
  }

  /** The last node of a power failure takes Proxmox's API with it, minutes before that node counts as dead. */
  function isShutDownWithHost({ id, node }: GuestModel, { stoppedMs }: GuestAssessment): boolean {
    const isHostSilent = (state.liveHosts[nodeToHostName(state, model.cluster, node)]?.failures ?? 0) > 0
    return (
      stoppedMs !== undefined && isHostSilent && downRecords.get(toGuestRecordKey(model.cluster, id))?.by === 'plan'
    )
  }

  function describeOff(guest: GuestModel, assessment: GuestAssessment): DisplayState {
    const { condition, cause, isLeftOff, stoppedMs } = assessment
    const downBy = downRecords.get(toGuestRecordKey(model.cluster, guest.id))?.by
    if (downBy === 'failure') return DOWN
    const isMissed =
      condition === 'stopped' && !isLeftOff && (isExpectedToRun(guest, assessment) || cause === 'failure')
    if (downBy === 'plan') return SHUT_DOWN
    if (isMissed && isUnexcused(guest, assessment)) return DOWN
    return condition === 'stopped' || stoppedMs !== undefined ? STOPPED : { state: 'node off', tone: 'unknown' }
  }

  return (guest) => {
    if (guest.template) return { state: 'template', tone: 'unknown' }
    const assessment = assessGuest(guest, context)
    switch (assessment.condition) {
      case 'working':
        return guest.lock === undefined ? { state: 'running', tone: 'ok' } : { state: guest.lock, tone: 'info' }
      case 'booting':
        return { state: 'starting', tone: 'warning' }
      case 'stuck':
        return DOWN
      case 'hung':
        return { state: 'hung', tone: 'critical' }
      case 'frozen':
        return describeFrozen(guest, assessment)
      case 'unknown':
        return isShutDownWithHost(guest, assessment) ? SHUT_DOWN : { state: 'unknown', tone: 'warning' }
      case 'stopped':
      case 'node-down':
        return describeOff(guest, assessment)
    }
  }
}
