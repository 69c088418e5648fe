import type { Hold } from '../../codes.ts'
import { formatGuestName } from '../../format.ts'
import type { Draft } from '../../state/draft.ts'

// A container does not wait for ever for a share that it is only suspected to need. Each feature that starts it stores a
// warning with the attempt, and reports that once the start has worked.

type StartedGuest = {
  readonly cluster: string
  readonly guest: string
  readonly name: string
  readonly mountWarning?: string
}

export function findMountWarning(unreadiness: readonly Hold[] | undefined): string | undefined {
  return unreadiness?.find(({ code }) => code === 'mount')?.sentence
}

export function reportMountWarning(draft: Draft, started: StartedGuest): void {
  const { cluster, guest, mountWarning } = started
  if (mountWarning === undefined) return
  draft.report(
    'guest-started-without-share',
    `${formatGuestName(started)} was started without a share, so its folder may be empty. If it is, restart it once the share is back. ${mountWarning}`,
    { facts: { guest: `${cluster}/${guest}` } },
  )
}
