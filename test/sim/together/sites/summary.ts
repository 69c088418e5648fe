import { EXCEPTIONS } from './exceptions.ts'
import { KNOWN_FAILURES } from './known-failures.ts'
import type { Night } from './night.ts'

/** Describes what a run of nights says about the product, beyond whether they broke a rule. */
export function summarize(nights: readonly Night[]): string {
  const count = (isMatch: (night: Night) => boolean) => nights.filter(isMatch).length
  const listReasons = (kind: string) =>
    tally(nights.flatMap(({ outcome }) => (outcome.kind === kind && 'reason' in outcome ? outcome.reason : [])))
  const whole = count(({ outcome }) => outcome.kind === 'whole')
  const possible = count(({ outcome }) => outcome.kind !== 'impossible')
  const percent = possible === 0 ? '' : ` (${Math.round((100 * whole) / possible)} %)`
  const sum = (of: (night: Night) => number) => nights.reduce((total, night) => total + of(night), 0)
  return [
    `${whole} of ${possible} nights ended whole without a person${percent}. The others did not, because:`,
    ...listReasons('broken'),
    `In ${nights.length - possible} more nights that was physically impossible, because:`,
    ...listReasons('impossible'),
    `${count(({ excuses }) => excuses.length > 0)} of ${nights.length} nights were excused by an exception:`,
    ...EXCEPTIONS.map(({ name }) =>
      formatRow(
        count(({ excuses }) => excuses.includes(name)),
        name,
      ),
    ),
    'Nights with a known failure:',
    ...KNOWN_FAILURES.map(({ title, matches }) =>
      formatRow(
        count(({ findings }) => findings.some(matches)),
        title,
      ),
    ),
    `${count(({ hasCutDeadHost }) => hasCutDeadHost)} nights cut a dead host. ` +
      `${sum((night) => night.idleEpisodeCount)} of ${sum((night) => night.episodeCount)} episodes did nothing.`,
  ].join('\n')
}

const formatRow = (count: number, text: string) => `${`${count}`.padStart(5)}  ${text}`

function tally(reasons: readonly string[]): string[] {
  const groups = [...Map.groupBy(reasons, (reason) => reason)]
  return groups.sort(([, a], [, b]) => b.length - a.length).map(([reason, all]) => formatRow(all.length, reason))
}
