import type { DownAfterOffer } from '../../api/page.ts'
import { formatDownAfter } from '../../api/text/down-after.ts'
import { ActionButton, shouldShowActionButtons } from './button.tsx'

/** Lets the owner say how long the applications of a problem may be off. */
export function DownAfterOffers({ offers = [], isNamed }: { offers?: readonly DownAfterOffer[]; isNamed?: boolean }) {
  if (!shouldShowActionButtons()) return null
  return offers.map(({ cluster, guest, id, name, choicesMs }) => (
    <span key={name} class="row">
      <span class="dim">{isNamed || offers.length > 1 ? name : 'It'} may be off for</span>
      {choicesMs.map((downAfterMs) => (
        <ActionButton
          key={downAfterMs}
          label={formatDownAfter(downAfterMs)}
          action={{
            order: 'choose-application',
            cluster,
            guest,
            name,
            choice: { do: 'set-down-after', id, downAfterMs },
          }}
        />
      ))}
    </span>
  ))
}
