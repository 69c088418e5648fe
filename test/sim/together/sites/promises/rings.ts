import { MINUTE_MS } from '../../site.ts'
import { APPLICATION_DEADLINE_MS, OWNERS_START_MS } from '../guest-deadlines.ts'
import {
  contains,
  findOutage,
  findPhase,
  type GuestHistory,
  type GuestOutage,
  lengthOf,
  listConsoleTimes,
  listFailures,
  listOutages,
  listWaivers,
  overlapsAny,
  SEEN_WORKING_MS,
} from '../guest-history.ts'
import { LAG_MS } from '../statement-rules.ts'
import { mayBeOwn } from './own-failures.ts'
import { findThing, names, worksIn } from './reading.ts'
import { type Breach, type GuestRecord, IN_FLIGHT_MS, type Note } from './record.ts'

// Promises 2 to 5 say when a guest must not ring.

/** Every post waits about this long for further alerts. */
const GROUP_WAIT_MS = 15_000
const REPAIR_MS = { usual: 15 * MINUTE_MS, 'after a restart': 10 * MINUTE_MS }
/** From then on, promise 1 asks for a ring even if a repair is about to succeed. */
const RING_DUE_MS = APPLICATION_DEADLINE_MS - LAG_MS
const WITH_DNS_MS = 14 * MINUTE_MS
const REMINDER_MS = 4 * 60 * MINUTE_MS

type Scene = { readonly record: GuestRecord; readonly guest: GuestHistory; readonly ring: Note }
type Objection = readonly [kind: Breach['kind'], reason: string]

/** A ring that names several guests is needless only if it is so for each of them. */
export function listNeedlessRings(record: GuestRecord): Breach[] {
  return record.notes.flatMap((ring) => {
    if (ring.loudness !== 'ring') return []
    const guests = record.guests.filter((guest) => names(ring.title, guest))
    const objections = guests.map((guest) => findObjection({ record, guest, ring }))
    const [kind, reason] = objections[0] ?? []
    if (kind === undefined || objections.includes(undefined)) return []
    return { kind, subject: guests[0]?.name ?? '', atMs: ring.atMs, sentence: `"${ring.title}" rang, ${reason}` }
  })
}

function findObjection(scene: Scene): Objection | undefined {
  if (hasWorked(scene)) return ['rang while working', 'but that had worked for two minutes']
  if (isStoppedByOwner(scene)) return ['rang for a stop', 'after its owner had stopped it in Proxmox']
  if (isBootingForOwner(scene)) return ['rang for a start', 'within 15 minutes of its owner’s start']
  if (isOwnerAtConsole(scene)) return ['rang at the console', 'while its owner was working at the console']
  if (isBeingRepaired(scene)) return ['rang for a repair', 'although the watchdog repaired it in time']
  if (hasRungEnough(scene)) return ['rang again', 'although nothing further had failed since the last ring']
  return undefined
}

function hasWorked({ guest, ring }: Scene): boolean {
  const lately = { fromMs: ring.atMs - SEEN_WORKING_MS, toMs: ring.atMs }
  const thing = findThing(ring.title)
  return guest.phases.every((phase) => worksIn(phase.condition, thing) || !overlapsAny([phase], lately))
}

function isStoppedByOwner({ guest, ring }: Scene): boolean {
  const phase = findPhase(guest, ring.atMs)
  return phase?.condition === 'stopped' && phase.by === 'owner' && ring.atMs - phase.fromMs > IN_FLIGHT_MS
}

/** Returns the time of the owner's last start, if the guest has neither worked nor failed again since. */
function findPendingStartMs({ guest, ring }: Scene): number | undefined {
  const start = guest.starts.findLast(({ by, atMs }) => by === 'owner' && atMs <= ring.atMs)
  if (start === undefined) return undefined
  const since = guest.phases.filter(({ fromMs, toMs }) => toMs > start.atMs + 5_000 && fromMs <= ring.atMs)
  const isPending = since.every(({ condition }) => ['boots', 'stuck', 'application down'].includes(condition))
  return isPending ? start.atMs : undefined
}

function isBootingForOwner(scene: Scene): boolean {
  const agoMs = scene.ring.atMs - (findPendingStartMs(scene) ?? Number.NEGATIVE_INFINITY)
  return agoMs > IN_FLIGHT_MS && agoMs < OWNERS_START_MS.usual
}

function isOwnerAtConsole(scene: Scene): boolean {
  const { guest, ring } = scene
  const outage = findOutage(guest, ring.atMs)
  if (outage === undefined || !contains(outage, ring.atMs)) return false
  // The end of a stop or a reboot can overtake a ring for it.
  const stops = outage.phases.filter(({ condition }) => condition === 'stopped')
  if (overlapsAny(stops, { fromMs: ring.atMs - IN_FLIGHT_MS, toMs: ring.atMs })) return false
  const start = guest.starts.findLast(({ by, atMs }) => by === 'owner' && atMs <= ring.atMs)
  const sinceMs = Math.max(outage.fromMs, start?.atMs ?? outage.fromMs)
  if (ring.atMs >= sinceMs + OWNERS_START_MS['at the console'] - IN_FLIGHT_MS) return false
  // A console that is opened after the first ring changes nothing.
  const [first = ring] = listRingsSince(scene, sinceMs)
  return listConsoleTimes(guest.consoles, outage.fromMs).some(
    ({ fromMs, toMs }) => fromMs < first.atMs - IN_FLIGHT_MS && ring.atMs < toMs - GROUP_WAIT_MS,
  )
}

/** Lists the rings about the guest on the channel of this ring, up to and including it. */
function listRingsSince({ record, guest, ring }: Scene, sinceMs: number): Note[] {
  return record.notes
    .filter(({ channel, loudness, title }) => channel === ring.channel && loudness === 'ring' && names(title, guest))
    .filter(({ atMs }) => atMs >= sinceMs && atMs <= ring.atMs)
}

/** Reports whether the watchdog has ended an outage by itself, and as soon as the promise says. */
export function wasRepairedInTime(guest: GuestHistory, outage: GuestOutage): boolean {
  const repair = guest.starts.findLast(({ atMs }) => contains(outage, atMs))
  if (!outage.isOver || repair?.by !== 'watchdog') return false
  const isApplication = outage.phases[0]?.condition === 'application down'
  const isSoonAfterRestart = isApplication && outage.toMs - repair.atMs <= REPAIR_MS['after a restart']
  return lengthOf(outage) <= REPAIR_MS.usual || isSoonAfterRestart
}

function isBeingRepaired(scene: Scene): boolean {
  const { guest, ring } = scene
  const outage = findOutage(guest, ring.atMs)
  if (outage === undefined || !wasRepairedInTime(guest, outage)) return false
  if (ring.atMs - outage.fromMs >= RING_DUE_MS || wasRepairHeld(scene, outage)) return false
  const { earlier = [], later = [] } = Object.groupBy(listFailures(guest), ({ fromMs }) =>
    fromMs <= ring.atMs ? 'earlier' : 'later',
  )
  // The repair of a later failure can cure this one by chance.
  const hasSpread = guest.furtherDeaths?.some(({ atMs }) => contains(outage, atMs))
  const ownCount = earlier.filter((failure) => mayBeOwn(guest, failure)).length
  return ownCount < 3 && !hasSpread && !later.some(({ fromMs }) => fromMs < outage.toMs)
}

/** The manual holds a restart back for a console, a backup job, a mute or another failed guest, and then rings. */
function wasRepairHeld({ record, guest, ring }: Scene, { fromMs, phases }: GuestOutage): boolean {
  if (!phases.some(({ condition }) => condition === 'application down' || condition === 'hung')) return false
  const otherOutages = record.guests.filter((other) => other !== guest).flatMap(listOutages)
  const holds = [...guest.consoles, ...listWaivers(guest), ...record.backupJobs, ...otherOutages]
  return overlapsAny(holds, { fromMs, toMs: ring.atMs })
}

/** Each start or repair since the first ring of an outage may ring once. Any other ring needs a further failure. */
function hasRungEnough(scene: Scene): boolean {
  const { guest, ring } = scene
  const outage = findOutage(guest, ring.atMs)
  if (outage === undefined) return false
  const rings = listRingsSince(scene, outage.fromMs)
  // The DNS and the web page of a name server that die within a quarter of an hour are one failure.
  const deaths = (guest.furtherDeaths ?? [])
    .filter(({ atMs, endsNameServer }) => !endsNameServer || atMs - outage.fromMs > WITH_DNS_MS)
    .map(({ atMs }) => ({ fromMs: atMs }))
  const furtherFailures = [...listFailures(guest), ...deaths].filter(({ fromMs }) => fromMs > outage.fromMs)
  const lacksGround = rings.map(({ atMs, title }, index) => {
    const last = rings[index - 1]
    if (last === undefined || atMs - last.atMs >= REMINDER_MS) return false
    // The manual reports whatever still fires at the end of a mute, or of a choice such as "Only warn".
    if (listWaivers(guest).some(({ toMs }) => toMs > last.atMs && toMs <= atMs)) return false
    // A ring about something else may have left just after the further failure.
    const sinceMs = last.title === title ? last.atMs : last.atMs - IN_FLIGHT_MS
    return !furtherFailures.some(({ fromMs }) => fromMs > sinceMs && fromMs <= atMs)
  })
  const firstMs = (rings[0]?.atMs ?? 0) - GROUP_WAIT_MS
  const startCount = guest.starts.filter(({ atMs }) => atMs >= firstMs && atMs <= ring.atMs).length
  // A further failure under a mute has its ring at the end of that mute, beside that of the first.
  const withheld = furtherFailures.filter(
    ({ fromMs }) => fromMs < firstMs && listWaivers(guest).some((waiver) => contains(waiver, fromMs)),
  )
  return lacksGround.at(-1) === true && lacksGround.filter(Boolean).length > startCount + withheld.length
}
