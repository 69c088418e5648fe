import type { GuestDetails } from '../../api/page.ts'
import { Card } from '../parts/card.tsx'
import { InlineText } from '../parts/text.tsx'
import { Badge } from '../parts/tone.tsx'

const VERDICT_BADGES = {
  yes: ['ok', 'yes'],
  no: ['unknown', 'no'],
  held: ['warning', 'not now'],
  ha: ['info', 'left to HA'],
  unknown: ['warning', 'unknown'],
} as const

/** Says whether a guest would be brought back after a failure, and how to exempt it. */
export function GuestComeback({ cases, exemption }: NonNullable<GuestDetails['comeback']>) {
  return (
    <Card title="Would it be brought back?">
      {cases.map(({ title, verdict, sentence }) => (
        <div key={title}>
          <div class="row spread">
            <strong>{title}</strong> <Badge tone={VERDICT_BADGES[verdict][0]}>{VERDICT_BADGES[verdict][1]}</Badge>
          </div>
          <p>
            <InlineText text={sentence} />
          </p>
        </div>
      ))}
      <p class="dim">
        <InlineText text={exemption} />
      </p>
    </Card>
  )
}
