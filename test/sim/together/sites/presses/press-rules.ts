import { word } from '../wording.ts'
import { CONTROLS } from './controls.ts'
import type { Verdicts } from './findings.ts'
import type { Press } from './presser.ts'
import type { ApplicationRow, MarkedRow, Screens } from './screens.ts'

// Rules 2 and 4 compare the screens just before a press with those just after it.

type Change<Row> = { readonly key: string; readonly from: Row; readonly to: Row }

function listChanges<Row>(
  before: ReadonlyMap<string, Row>,
  after: ReadonlyMap<string, Row>,
  differs: (from: Row, to: Row) => boolean,
): Change<Row>[] {
  return [...before].flatMap(([key, from]) => {
    const to = after.get(key)
    return to !== undefined && differs(from, to) ? { key, from, to } : []
  })
}

const listOutlookChanges = (before: Screens, after: Screens) =>
  listChanges(before.applications, after.applications, (from, to) => from.outlook !== to.outlook)

const listMarkChanges = (before: Screens['alerts'], after: Screens['alerts']) =>
  listChanges(before, after, (from, to) => from.marks !== to.marks)

const describeOutlook = ({ key, from, to }: Change<ApplicationRow>) =>
  `${key} from "${from.outlook}" to "${to.outlook}"`
const describeMarks = ({ from, to }: Change<MarkedRow>) => `"${from.title}" from "${from.marks}" to "${to.marks}"`

/** A count may include rows that show no change, such as those of a muted guest. */
const countsApplications = (text: string, count: number) => Number(/\b(\d+) applications?\b/.exec(text)?.[1]) >= count

/** Rule 2, and the event of rule 4. A press without a dialog has to name its further effects in its reply. */
export function checkPress(press: Press, verdicts: Verdicts): void {
  const { control, before, after, isDone, dialog, reply } = press
  const said = dialog ?? reply
  const outlooks = listOutlookChanges(before, after)
  for (const change of outlooks) {
    const isNamed = namesApplication(press, change.from) || countsApplications(said, outlooks.length)
    verdicts.check(isNamed, 'outlook not named', control, `It changed ${describeOutlook(change)}, but said "${said}".`)
  }
  for (const change of listMarkChanges(before.alerts, after.alerts)) {
    const isNamed = namesAlert(press, change.from)
    verdicts.check(isNamed, 'alert not named', control, `It changed ${describeMarks(change)}, but said "${said}".`)
  }
  if (!isDone) return

  const mark = CONTROLS[control]?.mark
  const problem = after.problems.get(press.problem ?? '')
  if (mark !== undefined && problem !== undefined)
    verdicts.check(mark.test(problem.marks), 'no effect shown', control, `"${problem.title}" is not ${mark.source}.`)
  const hasEvent = after.ownersEventCount > before.ownersEventCount
  verdicts.check(hasEvent, 'no event', control, 'Events has no new line that names the owner.')
}

function namesApplication({ target, dialog, reply }: Press, { guest, port }: ApplicationRow): boolean {
  const said = dialog ?? reply
  if (target.port === undefined) return word(guest).test(said)
  const isOwnRow = target.port === port && target.names[0] === guest
  return isOwnRow || new RegExp(`\\bport ${port}\\b`).test(said)
}

const omitCluster = (text: string) => text.replaceAll(' in cluster main', '')

/** A mute covers a whole guest, so its name will do. Other presses have to quote the alert, and no night has too many for that. */
function namesAlert({ control, target, dialog, reply }: Press, { title }: MarkedRow): boolean {
  const said = omitCluster(dialog ?? reply)
  // On a problem, "End silence" also ends the mute of its guest.
  const coversSubject = /mute/i.test(control) || reply.startsWith('Unmuted')
  const isAbout = ({ name }: { name: string }) => word(name).test(title) && word(name).test(said)
  return said.includes(omitCluster(title).replace(/\.$/, '')) || (coversSubject && target.guests.some(isAbout))
}

/** The row of an undecided application may say already what its owner then chooses. The other answer would not take that back. */
export function hasUndo({ control, isDone, before, after }: Press): boolean {
  const isAnswer = control === 'Only warn' || control === 'Let it ring'
  if (isAnswer && listOutlookChanges(before, after).length === 0) return false
  return isDone && CONTROLS[control]?.undo !== undefined
}

/** The undo of rule 4. `undo` is undefined if no screen has offered it. */
export function checkUndo(press: Press, undo: Press | undefined, verdicts: Verdicts): void {
  const { control, before, dialog = '' } = press
  verdicts.check(undo !== undefined, 'no undo', control, `No screen offers "${CONTROLS[control]?.undo}".`)
  // A restart that has been cancelled stays so, as the dialog has said.
  if (undo === undefined || /\bcancel(?:s|led)\b/.test(dialog)) return
  const { after } = undo
  // A problem has one acknowledgement, so its undo also reaches the alerts that had it earlier, if its dialog names them.
  const isEarlierOne = ({ from }: Change<MarkedRow>) =>
    control === 'Acknowledge' && from.marks.includes('acknowledged') && namesAlert(undo, from)
  const marks = [...listMarkChanges(before.alerts, after.alerts), ...listMarkChanges(before.problems, after.problems)]
  // "Stop watching" ends an outage, which does not begin again while nothing is probed.
  const hasEndedOutage = ({ from, to }: Change<ApplicationRow>) =>
    control === 'Stop watching' && from.state === 'down' && to.state === 'unknown'
  const left = [
    ...listOutlookChanges(before, after)
      .filter((change) => !hasEndedOutage(change))
      .map(describeOutlook),
    ...marks.filter((change) => !isEarlierOne(change)).map(describeMarks),
    ...(before.endings.length === after.endings.length ? [] : [`[${before.endings}] to [${after.endings}]`]),
  ]
  verdicts.check(left.length === 0, 'not restored by its undo', control, `Both together changed ${left.join('; ')}.`)
}
