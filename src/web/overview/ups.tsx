import type { ComponentChildren } from 'preact'
import type { Overview, UpsUnitRow } from '../../api/page.ts'
import { durationText } from '../../api/words/format.ts'
import { formatUpsCharge, formatUpsFlags, formatUpsLoad } from '../../api/words/ups.ts'
import { ageOf } from '../data/live.ts'
import { Card } from '../parts/card.tsx'
import { Badge, Meter, Note } from '../parts/tone.tsx'
import { joinWithDots, SentenceList } from '../parts/words.tsx'

export function UpsCard({
  units,
  plan,
  aside,
  children,
}: NonNullable<Overview['ups']> & { aside?: ComponentChildren; children?: ComponentChildren }) {
  return (
    <Card title="UPS" aside={aside}>
      {units.map((unit) => (
        <UpsUnitStatus key={unit.name} unit={unit} />
      ))}
      <div class="dim">
        <SentenceList of={plan} />
      </div>
      {children}
    </Card>
  )
}

function UpsUnitStatus({ unit }: { unit: UpsUnitRow }) {
  const { name, tone, supply, since, chargePercent, runtimeMs } = unit
  const figures = [
    ['Charge', formatUpsCharge(unit)],
    ['Time left', runtimeMs === undefined ? '' : durationText(runtimeMs)],
    ['Load', formatUpsLoad(unit)],
  ]
  return (
    <div class="tight">
      <p class="row">
        <b>{name}</b> <Badge tone={tone}>{supply === 'unknown' ? supply : `on ${supply}`}</Badge>{' '}
        <span class="dim">{joinWithDots(since !== undefined && `for ${ageOf(since)}`, formatUpsFlags(unit))}</span>
      </p>
      {!unit.heard && <Note tone="warning">{unit.why ?? 'No reply.'}</Note>}
      <dl class="figures">
        {figures.map(
          ([title, value]) =>
            value && (
              <div key={title}>
                <dt class="dim">{title}</dt>
                <dd>{value}</dd>
              </div>
            ),
        )}
      </dl>
      {chargePercent !== undefined && <Meter tone={tone} ratio={chargePercent / 100} />}
    </div>
  )
}
