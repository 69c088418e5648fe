import { createTimeFormatter } from '../../api/text/format.ts'
import type { EventCode } from '../../core/codes.ts'
import type { DryRunRecord } from '../../core/problems/dry-run.ts'
import { buildDryRunRecord } from '../../core/problems/dry-run.ts'
import { DRY_RUN_EVENT_CODES, readDryRunHistory } from '../../core/problems/dry-run-history.ts'
import type { Daemon } from '../../ports/daemon.ts'

const MAX_EVENTS_PER_CODE = 1_000

/** Builds the record of dry-run mode from this instance's event history. Returns undefined if the mode is `act`. */
export async function loadDryRunRecord(
  daemon: Pick<Daemon, 'state' | 'now' | 'events'>,
): Promise<DryRunRecord | undefined> {
  if (daemon.state().policy.mode !== 'dry-run') return undefined
  const oldest = await daemon.events({ afterId: 0, limit: 1 })
  const read = (code: EventCode) => daemon.events({ code, limit: MAX_EVENTS_PER_CODE })
  const lists = await Promise.all(DRY_RUN_EVENT_CODES.map(read))
  const events = [...new Map([...oldest, ...lists.flat()].map((event) => [event.id, event])).values()]
  const isPartial = lists.some(({ length }) => length === MAX_EVENTS_PER_CODE)
  const nowMs = daemon.now().wallMs
  const history = readDryRunHistory(
    events.sort((a, b) => a.id - b.id),
    nowMs,
  )
  return buildDryRunRecord({ ...history, isPartial }, createTimeFormatter(nowMs))
}
