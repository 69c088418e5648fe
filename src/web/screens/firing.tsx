import type { AlertRow } from '../../api/page.ts'
import { ActionButton } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { ageOf } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { LongList } from '../parts/long-list.tsx'
import { SEVERITY_TONE, WithStatusIcon } from '../parts/tone.tsx'
import { joinWithDots } from '../parts/words.tsx'

const MUTED_LABELS = { silence: 'silenced', inhibition: 'inhibited' } as const

export function FiringAlerts({ alerts, total }: { alerts: readonly AlertRow[]; total: number }) {
  return (
    <Card title="Firing alerts">
      {alerts.length === 0 ? (
        <p class="dim">No alerts are firing.</p>
      ) : (
        <LongList items={alerts} row={(alert) => <AlertLine key={alert.id} alert={alert} />} />
      )}
      {total > alerts.length && <p class="dim">and {total - alerts.length} more</p>}
    </Card>
  )
}

function AlertLine({ alert }: { alert: AlertRow }) {
  const { id, severity, summary, started, acknowledgedBy, muted } = alert
  return (
    <li class="item with-buttons">
      <WithStatusIcon tone={SEVERITY_TONE[severity]}>
        <a class="name summary" href={linkTo('alerts', id)}>
          {summary || alert.name}
        </a>
        <p class="dim">
          {joinWithDots(
            severity,
            `for ${ageOf(started)}`,
            muted && MUTED_LABELS[muted],
            acknowledgedBy && `acknowledged by ${acknowledgedBy}`,
          )}
        </p>
      </WithStatusIcon>
      <AlertButtons {...alert} />
    </li>
  )
}

export function AlertButtons({
  id,
  acknowledgedBy,
  muted,
  matchers,
}: Pick<AlertRow, 'id' | 'acknowledgedBy' | 'muted' | 'matchers'>) {
  return (
    <div class="row">
      {acknowledgedBy === undefined && <ActionButton action={{ order: 'acknowledge', id }} />}
      {muted !== 'silence' && <ActionButton action={{ order: 'silence', matchers, forMs: DEFAULT_DURATION_MS }} />}
    </div>
  )
}
