import { useMemo } from 'preact/hooks'
import type { Overview } from '../../api/page.ts'
import { withCountdown } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { Icon } from '../parts/icon.tsx'
import { InlineText } from '../parts/words.tsx'

/**
 * Shows the overall state as one sentence with a colour and an icon. `brief` selects the compact form for screens that
 * have their own heading.
 */
export function Headline({
  tone,
  sentence,
  doing,
  host,
  stale,
  brief,
}: Overview['headline'] & { stale: boolean; brief: boolean }) {
  const shown = stale ? 'unknown' : tone
  const words = <InlineText text={stale ? `Last known: ${sentence}` : sentence} />
  return (
    <div class={`headline ${shown} ${brief ? 'brief' : ''}`}>
      <Icon name={shown} />
      <div>
        {brief ? words : <h1>{words}</h1>}
        {doing && !stale && (
          <p>
            <InlineText text={withCountdown(doing)} />{' '}
            {host && location.hash !== linkTo('hosts', host) && <a href={linkTo('hosts', host)}>Details</a>}
          </p>
        )}
      </div>
    </div>
  )
}

/**
 * Announces a new headline to screen readers. Changes to an elapsed time or a battery charge are ignored, because they
 * happen constantly.
 */
export function Announcement({ tone, sentence }: Overview['headline']) {
  const gist = sentence.replace(/\b(?:[\d.]+ ?(?:%|min|[dhms](?![a-z])) ?)+/g, '')
  return (
    <p class="unseen" aria-live="polite">
      {useMemo(() => `Last change: ${sentence}`, [tone, gist])}
    </p>
  )
}
