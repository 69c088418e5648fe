import type { SupportFile } from '../../api/support-file.ts'
import { formatLocalTime } from '../../api/text/format.ts'
import { formatCount } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import { HIDDEN } from '../../core/support/field-rules.ts'
import type { Outcome } from '../../core/support/recorded-decision.ts'
import type { ReplayedDecision } from '../../core/support/replay.ts'
import { VERSION } from '../../version.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'

const LABEL_WIDTH = 8

/** Renders the decisions of a support file, with both results wherever the current code decides differently. */
export function renderReplay(file: SupportFile, decisions: readonly ReplayedDecision[], canvas: Canvas): string {
  const title = `Recorded by version ${sanitizeLine(file.watchdogVersion)}, replayed with version ${VERSION}`
  return [
    canvas.paint('bold', title),
    '',
    ...decisions.flatMap((decision) => renderDecision(decision, canvas)),
    summarize(decisions),
  ].join('\n')
}

function renderDecision(
  { at, recorded, replayed, isSame, isReplayable, error }: ReplayedDecision,
  canvas: Canvas,
): string[] {
  const line = (label: string, text: string) =>
    wrap(`  ${label}`.padEnd(LABEL_WIDTH) + sanitizeLine(text), canvas.columns, ' '.repeat(LABEL_WIDTH))
  const list = (label: string, outcomes: readonly Outcome[]) =>
    outcomes.map(({ code, host, guards = [], sentence }) =>
      line(
        label,
        `${code}${guards.length > 0 ? ` (${guards.join(', ')})` : ''}: ${sentence === HIDDEN ? (host ?? sentence) : sentence}`,
      ),
    )
  const time = formatLocalTime(new Date(at.wallMs).toISOString())
  if (isReplayable === false)
    return [`${time}  ${canvas.paint('yellow', 'not replayable')}`, ...list('then', recorded), '']
  // If the file has no sentences, those of the replay say what was decided.
  const described = recorded.some(({ sentence }) => sentence === HIDDEN) ? replayed : recorded
  if (isSame) return [`${time}  ${canvas.paint('green', 'same')}`, ...list('', described), '']
  const nothing = error === undefined ? 'No action and no new refusal.' : `The replay failed: ${error}`
  return [
    `${time}  ${canvas.paint('red', 'different')}`,
    ...list('then', recorded),
    ...(replayed.length > 0 ? list('now', replayed) : [line('now', nothing)]),
    '',
  ]
}

function summarize(decisions: readonly ReplayedDecision[]): string {
  if (decisions.length === 0) return 'The file holds no decision to cut, shut down, start or refuse.'
  const replayed = decisions.filter(({ isReplayable }) => isReplayable !== false)
  const differences = replayed.filter(({ isSame }) => !isSame).length
  const summary = `${formatCount(replayed.length, 'decision')} replayed: ${differences === 0 ? 'none' : differences} would now be different.`
  if (replayed.length === decisions.length) return summary
  return `${summary}\n${formatCount(decisions.length - replayed.length, 'decision')} could not be replayed even by the version that wrote the file.`
}
