import type { AlertRow } from '../../api/page.ts'
import { ActionButton } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { DownAfterOffers } from '../actions/down-after-offers.tsx'
import { formatServerAge } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { joinWithDots, OmittedCount } from '../parts/text.tsx'
import { SEVERITY_TONE, WithStatusIcon } from '../parts/tone.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

const MUTED_LABELS = { silence: 'silenced', ignore: 'ignored', inhibition: 'inhibited' } as const

export function FiringAlerts({ alerts, total }: { alerts: readonly AlertRow[]; total: number }) {
  return (
    <Card title="Firing alerts">
      {alerts.length === 0 ? (
        <p class="dim">No alerts are firing.</p>
      ) : (
        <VirtualList items={alerts} renderRow={(alert) => <AlertLine key={alert.id} alert={alert} />} />
      )}
      <OmittedCount count={total - alerts.length} />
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
            `for ${formatServerAge(started)}`,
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
  ignorable,
  remedy,
  restart,
  downAfterOffers,
}: Pick<
  AlertRow,
  'id' | 'acknowledgedBy' | 'muted' | 'matchers' | 'ignorable' | 'remedy' | 'restart' | 'downAfterOffers'
>) {
  return (
    <div class="row">
      {restart && <ActionButton action={restart} />}
      {remedy && <ActionButton action={remedy} />}
      <DownAfterOffers offers={downAfterOffers} />
      {acknowledgedBy === undefined && muted !== 'ignore' && remedy?.order !== 'cancel-restart' && (
        <ActionButton action={{ order: 'acknowledge', id }} />
      )}
      {acknowledgedBy !== undefined && <ActionButton action={{ order: 'unacknowledge', id }} />}
      {muted !== 'silence' && <ActionButton action={{ order: 'silence', matchers, forMs: DEFAULT_DURATION_MS }} />}
      {ignorable && muted !== 'ignore' && <ActionButton action={{ order: 'ignore', id, name: ignorable }} />}
    </div>
  )
}
