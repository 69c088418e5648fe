import type { GuestDetails, Overview } from '../../api/page.ts'
import { ActionButton } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { SilencesCard } from '../parts/silences.tsx'

export function MuteButton({ guest: { id, name, vmid, muting } }: { guest: GuestDetails }) {
  const { matchers, silenceIds } = muting
  if (silenceIds.length > 0) return null
  const title = `${name} (${vmid})`
  return <ActionButton action={{ order: 'mute-guest', id, name: title, matchers, forMs: DEFAULT_DURATION_MS }} />
}

export function GuestSilences({ guest, overview }: { guest: GuestDetails; overview: Overview }) {
  const silences = overview.silences.filter(({ id }) => guest.muting.silenceIds.includes(id))
  return <SilencesCard title="Muted" silences={silences} />
}
