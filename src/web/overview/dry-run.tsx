import type { Overview } from '../../api/page.ts'
import type { DryRunRecord } from '../../core/problems/dry-run.ts'
import { Card } from '../parts/card.tsx'
import { useFetch } from '../parts/fetch.tsx'
import { SentenceList } from '../parts/text.tsx'

/** Shows how long the watchdog has watched in dry-run mode, and what it would have done, newest first. */
export function DryRunCard({ events }: Pick<Overview, 'events'>) {
  const { value } = useFetch<{ record?: DryRunRecord }>('/api/v1/dry-run', {
    refreshIntervalMs: 60_000,
    refetchKey: events[0]?.id,
  })
  if (value?.record === undefined) return null
  return (
    <Card title="What it would have done">
      <SentenceList sentences={[value.record.summary, ...value.record.decisions.toReversed()]} />
    </Card>
  )
}
