import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Overview } from '../../api/page.ts'
import { formatCount } from '../../core/format.ts'
import { describeProblemAge, ProblemBody } from '../overview/problems.tsx'
import { Icon } from '../parts/icon.tsx'
import { InlineText } from '../parts/text.tsx'
import { Battery, StageCountdown } from './power-failure.tsx'

type Props = { overview: Overview; stale: boolean }

/**
 * Shows the overall state at the top of the overview. A problem that is shown here is omitted from the problem list.
 * A problem's own screen sets `isOpened`, and passes the `age` and `children` to show once it is no longer listed.
 */
export function Headline({
  overview,
  stale,
  isOpened,
  age,
  children,
}: Props & { isOpened?: boolean; age?: string; children?: ComponentChildren }) {
  const { headline, problems, powerFailure, ups } = overview
  const problem = problems.find(({ id }) => id === headline.problem)
  const tone = stale ? 'unknown' : headline.tone
  const isPowerFailure = problem?.kind === 'power'
  const next = isPowerFailure ? powerFailure?.next : undefined
  return (
    <section class={`lead ${tone}`} aria-label={isOpened ? 'Problem' : isPowerFailure ? 'Power failure' : 'Status'}>
      <div class="headline">
        <Icon name={tone} />
        <div class="row heading">
          <h1 class="summary">
            <InlineText text={stale ? `Last known: ${headline.sentence}` : headline.sentence} />
          </h1>{' '}
          <span class="age">{problem ? describeProblemAge(problem) : age}</span>
          {!stale && <p class="age">{headline.note}</p>}
        </div>
      </div>
      {!problem && children && <div class="lead-body">{children}</div>}
      {problem && (
        <div class="lead-body">
          {isPowerFailure && (
            <div class="power">
              <StageCountdown overview={overview} />
              {ups?.units.map((unit) => (
                <Battery key={unit.name} unit={unit} showName={ups.units.length > 1} />
              ))}
            </div>
          )}
          <ProblemBody
            isOpened={isOpened}
            problem={{
              ...problem,
              // Omit the text that would repeat the battery status and the shutdown stage countdown shown above.
              ...(isPowerFailure && { detail: undefined }),
              ...(next !== undefined && problem.due?.what === 'starting' && { doing: undefined }),
            }}
          />
        </div>
      )}
    </section>
  )
}

/** Shows the overall state in one line, on the screens that have their own heading. */
export function CompactHeadline({ overview, stale }: Props) {
  const { headline, problems, powerFailure } = overview
  const tone = stale ? 'unknown' : headline.tone
  const otherProblemCount = problems.filter(
    (problem) => problem.id !== headline.problem && (problem.tone === 'critical' || problem.tone === 'warning'),
  ).length
  return (
    <section class={`lead ${tone}`} aria-label={powerFailure ? 'Power failure' : 'Status'}>
      <a class="headline brief" href="#/">
        <Icon name={tone} />
        <span class="summary">
          <InlineText text={stale ? `Last known: ${headline.sentence}` : headline.sentence} />{' '}
          {otherProblemCount > 0 && <small>{formatCount(otherProblemCount, 'other problem')}</small>}
        </span>
      </a>
      {powerFailure?.next && (
        <div class="lead-body">
          <StageCountdown overview={overview} />
        </div>
      )}
    </section>
  )
}

/**
 * Announces a new headline to screen readers. Changes to an elapsed time or a battery charge are ignored, because they
 * happen constantly.
 */
export function HeadlineAnnouncer({ tone, sentence }: Overview['headline']) {
  const stableText = sentence.replace(/\b(?:[\d.]+ ?(?:%|min|[dhms](?![a-z])) ?)+/g, '')
  return (
    <p class="unseen" aria-live="polite">
      {useMemo(() => `Last change: ${sentence}`, [tone, stableText])}
    </p>
  )
}
