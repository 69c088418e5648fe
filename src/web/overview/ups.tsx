import type { ComponentChildren } from 'preact'
import type { Overview, UpsUnitRow } from '../../api/page.ts'
import { formatDurationText } from '../../api/text/format.ts'
import { formatUpsCharge, formatUpsFlags, formatUpsLoad } from '../../api/text/ups.ts'
import { formatApproximateAge } from '../data/live.ts'
import { Card } from '../parts/card.tsx'
import { joinWithDots, SentenceList } from '../parts/text.tsx'
import { Badge, Meter, Note } from '../parts/tone.tsx'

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
        <SentenceList sentences={plan} />
      </div>
      {children}
    </Card>
  )
}

function UpsUnitStatus({ unit }: { unit: UpsUnitRow }) {
  const { name, tone, supply, since } = unit
  return (
    <div class="tight">
      <p class="row">
        <b>{name}</b> <Badge tone={tone}>{supply === 'unknown' ? supply : `on ${supply}`}</Badge>{' '}
        <span class="dim">
          {joinWithDots(since !== undefined && `for ${formatApproximateAge(since)}`, formatUpsFlags(unit))}
        </span>
      </p>
      {!unit.heard && <Note tone="warning">{unit.why ?? 'The UPS is not responding.'}</Note>}
      <BatteryStats unit={unit} />
    </div>
  )
}

export function BatteryStats({ unit }: { unit: UpsUnitRow }) {
  const { tone, chargePercent, runtimeMs } = unit
  // The runtime is the UPS's estimate and not a countdown, so it is shown without seconds.
  const figures = [
    ['Battery', formatUpsCharge(unit)],
    [
      'Runtime',
      runtimeMs === undefined
        ? ''
        : formatDurationText(runtimeMs < 60_000 ? runtimeMs : runtimeMs - (runtimeMs % 60_000)),
    ],
    ['Load', formatUpsLoad(unit)],
  ]
  return (
    <>
      {!unit.heard && figures.some(([, value]) => value) && <p class="dim">At the last reading:</p>}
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
      {chargePercent !== undefined && <Meter tone={unit.heard ? tone : 'unknown'} ratio={chargePercent / 100} />}
    </>
  )
}
