import { failure, type Result } from '../../core/result.ts'
import { EMPTY_APPLICATION_RECORD } from '../../core/state/features/applications.ts'
import type { Change } from '../../core/state/types.ts'
import { DAY_MS, type Instant } from '../../core/time.ts'
import type { ApplicationServer } from '../../lab/servers/application-server.ts'
import type { Lab } from '../../lab/servers/index.ts'
import { openStore } from '../../store/open.ts'

const HISTORY_DAYS = 30

/** Stores what a watchdog would have recorded in the lab's last month. A state that exists is never changed. */
export function seedHistory(lab: Lab, directory: string, now: Instant): Result<unknown> {
  const opened = openStore({ directory, retentionMs: HISTORY_DAYS * DAY_MS, now: () => now })
  if (!opened.ok) return opened
  const { store, found } = opened
  try {
    if (!found.created) return failure('not-empty', `${directory} already has a state.`)
    return store.commit(lab.applications().map(toFoundApplication), [])
  } finally {
    store.close()
  }
}

function toFoundApplication({ cluster, guest, name, address, port }: ApplicationServer): Change {
  const application = { id: String(port), protocol: 'http', port, path: '/', name, origin: 'found' } as const
  return {
    collection: 'guestApplications',
    key: `${cluster.name}/${guest.id}`,
    value: { ...EMPTY_APPLICATION_RECORD, applications: [application], address },
  }
}
