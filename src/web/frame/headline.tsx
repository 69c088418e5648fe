import type { Overview } from '../../api/page.ts'
import { withCountdown } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { Icon } from '../parts/icon.tsx'
import { Words } from '../parts/words.tsx'

/** One sentence, one colour, one sign. `brief`: above a screen that has a heading of its own. */
export function Headline({
  tone,
  sentence,
  doing,
  host,
  stale,
  brief,
}: Overview['headline'] & { stale: boolean; brief: boolean }) {
  const shown = stale ? 'unknown' : tone
  const words = <Words text={stale ? `Last known: ${sentence}` : sentence} />
  return (
    <div class={`headline ${shown} ${brief ? 'brief' : ''}`}>
      <Icon name={shown} />
      <div>
        {/* The countdown is left out of what is announced: a screen reader would never stop talking. */}
        <div aria-live="polite" aria-atomic="true">
          {brief ? words : <h1>{words}</h1>}
        </div>
        {doing && !brief && !stale && (
          <p>
            <Words text={withCountdown(doing)} /> {host && <a href={linkTo('hosts', host)}>Details</a>}
          </p>
        )}
      </div>
    </div>
  )
}
