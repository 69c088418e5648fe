import type { Hold } from '../codes.ts'
import { formatShortList } from '../format.ts'
import type { Interruption, OrderWarning } from '../guests/order-warnings.ts'

// The page shows the warnings of an order in a dialog. On a phone, the ring is that dialog, and has room only for what a
// restart interrupts. Any other warning leaves it without the button.

/** `reason` is a clause that says why there is no button. */
export type RemedyPreview =
  | { readonly isOffered: true; readonly interruptions: readonly Interruption[] }
  | { readonly isOffered: false; readonly reason?: string }

const NAMEABLE_CODES = ['name-server', 'answering']

const REASONS: Readonly<Record<string, string>> = {
  'dry-run': 'the watchdog is in dry-run',
  privilege: 'the API token lacks the privilege',
  unread: 'the guest’s settings have not been read',
  'pending-changes': 'the guest has pending changes',
  upgrade: 'an upgrade may be running',
  needed: 'other things depend on the guest',
  host: 'the guest is also a watched host',
  'paused-vm': 'the pause may be intended',
  'node-not-ready': 'the node is still starting its guests',
  'no-startall': 'the node has not started its guests',
  'startall-stopped': 'the node was kept from starting its guests',
  starting: 'the guest is being started',
  copy: 'a copy of the guest has taken its place',
  device: 'another guest uses its device',
  mount: 'a storage of the guest is missing',
  memory: 'the node lacks memory',
}

export const withholdRemedy = (code: string): RemedyPreview => ({ isOffered: false, reason: REASONS[code] })

const findUnnameable = (warnings: readonly OrderWarning[]) =>
  warnings.find(({ code }) => !NAMEABLE_CODES.includes(code))

/** A name server can be both a dependant and an application, and is listed once. */
function listInterruptions(warnings: readonly OrderWarning[]): readonly Interruption[] {
  const all = warnings.flatMap(({ subjects = [] }) => subjects)
  return all.filter(({ id }, index) => all.findIndex((other) => other.id === id) === index)
}

export function previewRemedy(warnings: readonly OrderWarning[]): RemedyPreview {
  const warning = findUnnameable(warnings)
  return warning === undefined
    ? { isOffered: true, interruptions: listInterruptions(warnings) }
    : withholdRemedy(warning.code)
}

/** Returns what the owner did not know when they pressed, if their message has named only `named`. */
export function findUnnamedWarning(
  warnings: readonly OrderWarning[],
  named: readonly Interruption[],
): Hold | undefined {
  const warning = findUnnameable(warnings)
  if (warning !== undefined) return warning
  const further = listInterruptions(warnings).filter(({ id }) => !named.some((each) => each.id === id))
  if (further.length === 0) return undefined
  const titles = formatShortList(further.map(({ title }) => title))
  return { code: 'unnamed', sentence: `The restart would also interrupt ${titles}, which the message did not say.` }
}
