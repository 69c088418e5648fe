import type { BuiltInAlertName } from '../../alert-catalog/names.ts'
import type { AlertText } from '../../alert-catalog/text.ts'
import { joinWords } from '../../words.ts'
import { mergeGuestTexts } from '../format.ts'
import type { Cause, ProblemMember } from '../grouping/types.ts'

const BACKUP_ALERTS: ReadonlySet<unknown> = new Set<BuiltInAlertName>([
  'PveBackupFailed',
  'PveBackupOverdue',
  'PbsSnapshotOverdue',
  'PbsVerificationFailed',
])
/** The list of the problem's consequences names all guests anyway. */
const MAX_FINDINGS = 3

/** Gives the commonest causes and the advice for a problem about several backups. Its title only counts them. */
export function describeBackupGroup(cause: Cause, members: readonly ProblemMember[]): AlertText | undefined {
  const name = cause.labels?.alertname
  if (cause.kind !== 'group' || !BACKUP_ALERTS.has(name)) return undefined
  const alerts = members.map(({ alert }) => alert).filter((alert) => alert.name === name && alert.status === 'firing')
  if (alerts.length < 2) return undefined
  const texts = mergeGuestTexts(alerts)
    .toSorted((a, b) => b.alerts.length - a.alerts.length)
    .slice(0, MAX_FINDINGS)
    .map(({ text }) => text)
  return { finding: joinWords(texts.map(({ finding }) => finding)), advice: texts[0]?.advice }
}
