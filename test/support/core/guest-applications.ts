import { type ApplicationChoice, applyChoice } from '../../../src/core/guests/applications/choices.ts'
import {
  type Application,
  EMPTY_APPLICATION_RECORD,
  type GuestApplications,
} from '../../../src/core/state/features/applications.ts'
import { DAY_MS } from '../../../src/core/time.ts'

export const JELLYFIN: Application = {
  id: '8096',
  protocol: 'http',
  port: 8096,
  path: '/',
  origin: 'found',
  choice: 'undecided',
}

/** A guest in which Jellyfin was found, as it is after a start of the watchdog. */
export const GUEST: GuestApplications = {
  policy: { discovers: true, checks: [] },
  record: { ...EMPTY_APPLICATION_RECORD, applications: [JELLYFIN] },
  observations: { health: {} },
  uptimeMs: DAY_MS,
  now: { wallMs: DAY_MS, monoMs: DAY_MS, bootId: 'boot' },
}

export const addPort = (port: number, path = '/'): ApplicationChoice => ({ do: 'add', protocol: 'http', port, path })

/** Returns the guest after a choice, and throws if that is refused. */
export function choose(guest: GuestApplications, choice: ApplicationChoice): GuestApplications {
  const result = applyChoice(guest, choice)
  if (!result.ok) throw new Error(result.sentence)
  return { ...guest, record: result.record }
}
