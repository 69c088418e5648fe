// The daemon imports this module as `seed.ts?known=COUNT`, and then starts as if it had already found the applications of
// its first guests, which takes hours. Stored rows would not be enough, because scans and addresses are kept only in memory.
import { COMMON_APPLICATIONS } from '../../src/core/guests/applications/ports.ts'
import { HOUR_MS } from '../../src/core/time.ts'
import { ApplicationTracker } from '../../src/engine/guests/applications/tracker.ts'
import { getGuestAddress, getGuestProtocol, PORTS } from './guests.ts'

/** On a large site, a scan is always due. Addresses are read again after six hours, and the guests take turns. */
const MIN_AGE_MS = HOUR_MS
const MAX_AGE_MS = 6 * HOUR_MS

const known = Number(new URL(import.meta.url).searchParams.get('known'))
const { getSurroundings } = ApplicationTracker.prototype

ApplicationTracker.prototype.getSurroundings = function () {
  const surroundings = getSurroundings.call(this)
  const guests = surroundings.model.guests.slice(0, known)
  for (const [index, guest] of guests.entries()) {
    const address = getGuestAddress(guest.vmid)
    const applications = COMMON_APPLICATIONS.filter(({ port }) => port === PORTS[getGuestProtocol(guest.vmid)])
    const { now } = this.get(guest)
    const ageMs = MAX_AGE_MS - ((MAX_AGE_MS - MIN_AGE_MS) * index) / guests.length
    const at = { ...now, wallMs: now.wallMs - ageMs, monoMs: now.monoMs - ageMs }
    this.update(guest, { applications, address })
    this.observe(guest, { address, network: { addresses: [address], at }, scan: { at, isReachable: true } })
  }
  if (guests.length > 0) ApplicationTracker.prototype.getSurroundings = getSurroundings
  return surroundings
}
