import { isApplicationAlert, reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import type { AlertNames } from '../../alert-catalog/names.ts'
import { assessGuest } from '../../assessment/assess.ts'
import { capitalize } from '../../format.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import { formatNameList, formatNamesWithState } from '../format.ts'
import { listCurrentAlerts } from '../grouping/alerts.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import type { ProblemContext, ProblemMember } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'
import { findEndByStop, formatGroupEnd } from './group-end.ts'

// An all-clear can leave long after one of its subjects came back. This file keeps it from naming one that is down again.

const HOST_ALERTS: AlertNames = ['ProxmoxHostDown', 'ProxmoxHostWedged']

type Story<Member> = { readonly record: ProblemRecord; readonly members: readonly Member[] }

/** The all-clear of a group leaves out what is down again. Any other stops being an all-clear. */
export function withoutRelapses<Member extends ProblemMember>(
  site: ProblemContext,
  story: Story<Member>,
): Story<Member> {
  const { record, members } = story
  const { cause, ending } = record
  if (!ending?.isClean) return story
  const stop = findEndByStop(site, members)
  if (stop !== undefined) return { record, members: members.filter(({ alert }) => alert === stop) }
  const current = listCurrentAlerts(site, [])
  const relapsed = members.filter(({ alert }) => isDownAgain(site, alert, current)).map(({ alert }) => alert)
  if (relapsed.length === 0) return story
  const others = members.filter(({ alert }) => !relapsed.includes(alert))
  const groupTitle = formatGroupEnd(record, others)
  if (groupTitle !== undefined)
    return { record: { ...record, ending: { ...ending, title: groupTitle } }, members: others }
  const names = [...new Set(relapsed.map(nameSubject))]
  const isOnlyGuests = cause.hosts !== undefined && relapsed.every(({ name }) => !HOST_ALERTS.includes(name))
  const title = isOnlyGuests
    ? `${ending.title}, but ${formatNamesWithState(names, 'down again')}`
    : `${formatNameList(names)} had recovered, but ${names.length === 1 ? 'is' : 'are'} down again`
  const worded = relapsed.some(({ name }) => isApplicationAlert(name)) ? capitalize(title) : title
  return {
    members,
    record: {
      ...record,
      ending: { ...ending, title: worded, lines: [], isClean: false, isQuiet: true, isRelapsed: true },
    },
  }
}

function nameSubject({ name, labels, guestTitle = labels.guest }: ProblemAlert): string {
  return isApplicationAlert(name) ? `an application in ${guestTitle}` : (guestTitle ?? labels.host ?? '')
}

function isDownAgain(site: ProblemContext, alert: ProblemAlert, current: readonly ProblemAlert[]): boolean {
  const { name, status, labels, endsMs = 0 } = alert
  if (status !== 'resolved') return false
  const later = current.filter(({ startsMs, guestState }) => startsMs >= endsMs && guestState !== 'intended')
  if (HOST_ALERTS.includes(name))
    return later.some((other) => HOST_ALERTS.includes(other.name) && other.labels.host === labels.host)
  if (!reportsGuestDown(name) && !isApplicationAlert(name)) return false
  const isGuestDown = later.some(
    (other) =>
      reportsGuestDown(other.name) && other.labels.cluster === labels.cluster && other.labels.guest === labels.guest,
  )
  return isGuestDown || (isApplicationAlert(name) && isApplicationFailing(site, alert))
}

/** The probes show a failure minutes before its alert does. An application that may be off for longer does not count. */
function isApplicationFailing(site: ProblemContext, { labels, endsMs = 0 }: ProblemAlert): boolean {
  const guest = findAlertGuest(site, labels)
  const context = findCheckContext(site, labels.cluster)
  if (guest === undefined || context === undefined) return false
  const { condition, stoppedMs = 0 } = assessGuest(guest, context)
  // The cooldown of a flapping alert can outlast its guest.
  if (condition === 'stopped' && stoppedMs >= endsMs) return true
  const report = context.evidence.applications?.describe(guest)
  return (report?.applications ?? [])
    .filter(({ id }) => id === (labels.application ?? id))
    .some(({ state, down, downAfterMs }) =>
      down === undefined ? state === 'failing' && downAfterMs === undefined : down.sinceMs >= endsMs,
    )
}
