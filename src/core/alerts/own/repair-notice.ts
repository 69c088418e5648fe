import { REPEATED_FAILURE_COUNT } from '../../assessment/outages.ts'
import { describeStop } from '../../cluster/guest-stops.ts'
import type { EventCode } from '../../codes.ts'
import { formatGuestName, formatShortList } from '../../format.ts'
import { isSignAwaited } from '../../guests/life-signs.ts'
import { isReportedDown } from '../../queries/guest-reports.ts'
import { type GuestRepair, getLostS } from '../../state/features/guest-repairs.ts'
import { findEventHost } from '../../state/node-hosts.ts'
import type { State } from '../../state/types.ts'
import { DAY_MS, MINUTE_S } from '../../time.ts'
import type { AlertContext } from './condition.ts'
import type { Notice } from './declaration.ts'

/** Guests that are lost within this time of each other share a notice. */
const SAME_FAILURE_S = 5 * MINUTE_S
/** The notice waits for this many attempts at each guest, which take about three minutes. */
const AWAITED_ATTEMPTS = 3
const SETBACK_EVENTS: readonly EventCode[] = ['guest-start-failed', 'guest-not-started']

/** Returns one notice for all the guests of a failure, once the last of them has had its turn. */
export function findRepairNotices({ draft, state, previousState }: AlertContext): Notice[] {
  const event = draft.events.findLast(
    ({ code, facts }) =>
      code === 'guest-started' ||
      (SETBACK_EVENTS.includes(code) && isAwaitingTurn(previousState.guestRepairs[facts?.guest ?? ''])),
  )
  const latest = event && state.guestRepairs[event.facts?.guest ?? '']
  if (latest === undefined) return []
  const related = Object.values(state.guestRepairs).filter(
    (repair) => repair.cluster === latest.cluster && Math.abs(getLostS(repair) - getLostS(latest)) < SAME_FAILURE_S,
  )
  // The others have been reported without a guest that took longer.
  const isLate = !isAwaitingTurn(previousState.guestRepairs[event?.facts?.guest ?? ''])
  // A reset has notices of its own.
  const repaired = (isLate ? [latest] : related).filter(
    ({ startedAt, history }) => startedAt !== undefined && history.at(-1)?.cause !== 'reset',
  )
  if (related.some(isAwaitingTurn) || repaired.every((repair) => hasFiringAlert(state, repair))) return []
  const subject = findEventHost(state, latest.cluster, latest.node) ?? latest.node
  const message = describeRepairs(state, repaired)
  const crashing = repaired.filter((repair) => keepsCrashing(state, repair, draft.now.wallMs))
  if (crashing.length === 0) return [{ subject, message }]
  const advice = `Check the log of ${formatShortList(crashing.map(formatGuestName))}, which keeps failing.`
  return [{ subject, message: `${message} ${advice}`, severity: 'critical' }]
}

/** A crash that is repaired has no alert that could ring for the third failure within a day. */
function keepsCrashing({ guestRecords }: State, { cluster, guest, history }: GuestRepair, nowMs: number): boolean {
  const { startsMs = [], isOpen } = guestRecords[`${cluster}/${guest}`]?.outages ?? {}
  const failureCount = startsMs.filter((ms) => nowMs - ms < DAY_MS).length
  return history.at(-1)?.cause === 'crash' && isOpen === true && failureCount >= REPEATED_FAILURE_COUNT
}

function isAwaitingTurn(repair: GuestRepair | undefined): boolean {
  if (repair?.loss === undefined || repair.startedAt !== undefined || repair.hold?.lasting) return false
  // The others were announced at its first refusal, which is repeated after each reboot of its node.
  if (repair.wasRefused) return false
  const { attempts, actionId, lastError } = repair.attempt
  const hasFailed = actionId === undefined && lastError !== undefined
  return attempts + Number(hasFailed) <= AWAITED_ATTEMPTS
}

/** The end of such an alert already says that its guest is back. */
function hasFiringAlert(state: State, { cluster, guest }: GuestRepair): boolean {
  return isReportedDown(state, `${cluster}/${guest}`)
}

function describeRepairs(state: State, repairs: readonly GuestRepair[]): string {
  const byStop = Map.groupBy(repairs, ({ history }) => {
    const last = history.at(-1)
    return last === undefined ? 'was down' : describeStop(last, last.node)
  })
  const sentences = [...byStop].map(([stop, group]) => {
    const [pronoun, clause] = group.length === 1 ? ['It', stop] : ['They', stop.replace(/^was /, 'were ')]
    return `${byStop.size === 1 ? pronoun : `${group.length} of them`} ${clause}.`
  })
  const verb = repairs.some((repair) => isSignAwaited(state, repair)) ? 'started' : 'brought back'
  return [`The watchdog has ${verb} ${formatShortList(repairs.map(formatGuestName))}.`, ...sentences].join(' ')
}
