import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { joinAlertText } from '../../alert-catalog/text.ts'
import { joinWords } from '../../words.ts'
import { PATIENCE_MS } from '../down/records.ts'
import { formatNameList, formatRoundedDuration, hasText } from '../format.ts'
import type { Situation } from '../grouping/situation.ts'
import { asOutage, type Cause } from '../grouping/types.ts'
import { listNeeds, type Need } from '../loudness/status.ts'
import type { Problem } from '../types.ts'

/** Says what the owner should do. There is no action if the owner is not needed, or if an alert's description says it. */
export function advise(situation: Situation): Problem['action'] {
  const { cause } = situation
  const needs = listNeeds(situation)
  const has = (kind: Need['kind']) => needs.some((need) => need.kind === kind)
  const unhandled = needs.flatMap((need) => (need.kind === 'alert' ? need.member : []))
  const stuck = situation.down.filter(({ kind, repair }) => kind === 'host' && repair === 'none')
  if (cause.kind === 'power' && stuck.length > 0) {
    const names = formatNameList(stuck.flatMap(({ host }) => host ?? []))
    return joinWords([`Restart ${names} by hand, because the watchdog cannot.`, cause.action])
  }
  const alert = unhandled.findLast(({ role }) => role === 'person')?.alert
  if (alert !== undefined && hasText(alert)) return joinAlertText(alert.text)
  if (cause.action) return cause.action
  if (has('overdue') && unhandled.length === 0) return adviseOnDelay(cause)
  const repeats = needs.find((need) => need.kind === 'repeats')
  return repeats && adviseOnRepeats(cause, repeats)
}

export function adviseOnDelay({ hosts, hasEnded, kind }: Cause): string {
  const delay = `This has not been repaired within ${formatRoundedDuration(PATIENCE_MS)}.`
  if (kind === 'power')
    return `${delay} Check the breakers and the guests, and press the power button of any host that stays off.`
  return hosts === undefined || hasEnded
    ? `${delay} Check the guests and their storage in Proxmox.`
    : `${delay} Check the console, the power and the network of ${hosts.length === 1 ? hosts[0] : 'each host that is down'}.`
}

function adviseOnRepeats(cause: Cause, { count, member }: Extract<Need, { kind: 'repeats' }>): string {
  const { hosts = [], kind } = cause
  const origin = asOutage(cause)?.origin
  const history = `This is failure number ${count} within a day.`
  if (kind === 'power' || origin === 'blackout') return `${history} Check the power supply.`
  if (isApplicationAlert(member?.alert.name))
    return `${history} Check the application’s log.${member?.alert.isAnnouncement ? ' An acknowledgement cancels the restart.' : ''}`
  if (origin === 'network') return `${history} Check the switch and the router.`
  return hosts.length === 0
    ? `${history} Check the node’s journal to find the cause.`
    : `${history} To find the cause, run \`proxmox-watchdog why ${hosts[0]}\`.`
}
