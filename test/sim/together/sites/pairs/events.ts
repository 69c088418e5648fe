import type { FailingRequest } from '../../failing-requests.ts'
import type { Episode, EventKind } from '../episodes.ts'
import { NEIGHBOUR, type SiteSpec, SUBJECT } from '../traits.ts'

/** Something that can happen to the subject of a mini PC, or around it. All times are minutes from its beginning. */
export type GuestEvent = {
  readonly steps: readonly Episode[]
  /** When it is over. That is unset if it takes no time, or if it lasts for good. */
  readonly endsAt?: number
  /** The subject is certain to be stopped until then. */
  readonly stoppedUntil?: number
  /** The subject is certain not to serve until then, although Proxmox may show it as running. */
  readonly downUntil?: number
  /** The subject's application is certain to be dead until then. */
  readonly deadUntil?: number
  /** Proxmox refuses to stop, reboot or start the subject until then. */
  readonly lockedUntil?: number
  /** The node runs no other backup until then. */
  readonly backupUntil?: number
  /** A choice on the page holds until then. */
  readonly choiceUntil?: number
  /** Whether it can bring back a subject that an earlier event has left down. */
  readonly mayRevive?: true
  readonly needs?: readonly Need[]
  /** Whether it is neither a failure nor the owner's stop or reboot. */
  readonly isHarmless?: true
  /** Whether the table of pairs leaves it out, so that only the longer stories draw it. */
  readonly isUnpaired?: true
}

export type Need =
  | 'vm'
  | 'application'
  | 'several applications'
  | 'name server'
  | 'no name server'
  | 'page'
  | 'restarts'
  | 'ups'
  | 'no choice'
  | 'running'
  | 'serving'
  | 'live application'
  | 'unlocked'
  | 'no backup'
  | 'earlier failure'
  | 'nothing earlier'

const FOR_GOOD = Number.POSITIVE_INFINITY
const MUTE_MINUTES = 60
const REQUEST_MINUTES = 1

const at = (minute: number, kind: EventKind, minutes?: number): Episode =>
  minutes === undefined ? [minute, kind, SUBJECT] : [minute, kind, SUBJECT, minutes]

const LIVE: readonly Need[] = ['application', 'serving', 'live application']
const THREE_FAILURES = [0, 14, 28].map((minute) => at(minute, 'application is away', 8))
const CRASH = { stoppedUntil: 6, needs: ['running'] } as const
const STOP = { needs: ['running', 'unlocked'] } as const
const CHOICE = {
  endsAt: 15,
  choiceUntil: 15,
  needs: ['page', 'no choice'],
  isHarmless: true,
  isUnpaired: true,
} as const
const NEIGHBOUR_AWAY: Episode = [0.1, 'application is away', NEIGHBOUR, 15]

/** The position of an event decides which of its stories allow restarts, so add a new one at the end. */
export const EVENTS = {
  // Its application
  'app-dies': { steps: [at(0, 'application dies')], endsAt: 12, deadUntil: 11, needs: LIVE },
  'app-broken': { steps: [at(0, 'application fails for good')], deadUntil: FOR_GOOD, needs: ['application'] },
  'app-away': { steps: [at(0, 'application is away', 8)], endsAt: 8, deadUntil: 8, needs: LIVE },
  'app-thrice': { steps: THREE_FAILURES, endsAt: 36, needs: LIVE },
  'app-thrice-console': { steps: [...THREE_FAILURES, at(27, 'console opened', 12)], endsAt: 36, needs: LIVE },

  // The guest
  killed: { steps: [at(0, 'guest killed')], endsAt: 2, stoppedUntil: 1, needs: ['running'] },
  hangs: { steps: [at(0, 'guest stays hung')], downUntil: FOR_GOOD, needs: ['vm', 'serving'] },
  'qemu-hangs': { steps: [at(0, 'qemu hangs')], downUntil: FOR_GOOD, needs: ['vm', 'running'] },
  'io-error': { steps: [at(0, 'guest freezes')], downUntil: FOR_GOOD, needs: ['vm', 'serving'] },
  'reboots-itself': { steps: [at(0, 'guest reboots itself')], endsAt: 1, needs: ['serving'] },
  'reboot-loop': { steps: [at(0, 'guest loops', 6)], deadUntil: FOR_GOOD, needs: ['serving'] },
  poweroff: { steps: [at(0, 'guest poweroff')], stoppedUntil: FOR_GOOD, needs: ['serving'] },
  crash: { ...CRASH, steps: [at(0, 'guest dies')], stoppedUntil: FOR_GOOD },
  'crash-boots': { ...CRASH, steps: [at(0, 'guest dies'), at(6, 'guest started')], endsAt: 7 },
  'crash-sticks': { ...CRASH, steps: [at(0, 'guest dies'), at(6, 'start sticks', 24)], endsAt: 31, downUntil: 30 },
  'crash-twice': {
    ...CRASH,
    steps: [at(0, 'guest dies'), at(6, 'start crashes', 2), at(14, 'guest started')],
    endsAt: 15,
    downUntil: 14,
  },
  'crash-thrice': {
    ...CRASH,
    steps: [at(0, 'guest dies'), at(6, 'start crashes', 2), at(14, 'start crashes', 2)],
    endsAt: 16,
    downUntil: FOR_GOOD,
  },

  // Its owner
  'stop-briefly': {
    ...STOP,
    steps: [at(0, 'guest stopped'), at(0.6, 'guest started')],
    endsAt: 0.7,
    stoppedUntil: 0.7,
    mayRevive: true,
  },
  'stop-7': {
    ...STOP,
    steps: [at(0, 'guest stopped'), at(7, 'guest started')],
    endsAt: 7,
    stoppedUntil: 7,
    mayRevive: true,
  },
  stop: { ...STOP, steps: [at(0, 'guest stopped')], stoppedUntil: FOR_GOOD },
  reboot: { ...STOP, steps: [at(0, 'guest rebooted')], endsAt: 1 },
  console: { steps: [at(0, 'console opened', 8)], endsAt: 8, needs: ['running'], isHarmless: true },
  'console-open': { steps: [at(0, 'console left open')], needs: ['running'], isHarmless: true },
  'console-forgotten': { steps: [at(0, 'console forgotten', 180)], needs: ['nothing earlier'], isHarmless: true },
  mute: { steps: [at(0, 'guest muted', MUTE_MINUTES)], endsAt: MUTE_MINUTES, isHarmless: true },
  acknowledge: { steps: [at(0, 'acknowledge pressed', 20)], needs: ['earlier failure'], isHarmless: true },
  remedy: { steps: [at(0, 'remedy pressed', 20)], needs: ['earlier failure'], isHarmless: true, mayRevive: true },

  // Around it
  backup: {
    steps: [at(0, 'guest backup', 15)],
    ...{ endsAt: 15, lockedUntil: 15, backupUntil: 15 },
    needs: ['no backup'],
    isHarmless: true,
  },
  'backup-of-others': {
    steps: [at(0, 'backup job', 25)],
    ...{ endsAt: 25, backupUntil: 25 },
    needs: ['no backup'],
    isHarmless: true,
  },
  'nas-dies': { steps: [[0, 'nas dies']] },
  neighbour: { steps: [NEIGHBOUR_AWAY], endsAt: 15 },
  'muted-neighbour': { steps: [[0, 'guest muted', NEIGHBOUR, MUTE_MINUTES], NEIGHBOUR_AWAY], endsAt: 15 },
  'no-status': { steps: [at(0, 'guest has no status', 1.5)], endsAt: 1.5, isHarmless: true },
  // Each occurrence says which request fails, and how.
  'request-fails': { steps: [], endsAt: REQUEST_MINUTES, isHarmless: true },
  'watchdog-restart': { steps: [[0, 'restart']], isHarmless: true },
  'node-reboot': { steps: [[0, 'reboot', 'pve1']], endsAt: 2, stoppedUntil: 1.5, mayRevive: true },

  // Only in the stories of a household
  'one-app-dies': {
    steps: [at(0, 'one application dies')],
    ...{ endsAt: 12, deadUntil: 11 },
    needs: [...LIVE, 'several applications'],
  },
  'dns-dies': { steps: [at(0, 'dns dies')], endsAt: 12, deadUntil: 11, needs: [...LIVE, 'name server'] },
  'dns-update': { steps: [at(0, 'dns is away', 4)], endsAt: 4, deadUntil: 4, needs: [...LIVE, 'name server'] },

  // Only in the longer stories
  'console-again': {
    steps: [at(0, 'console opened', 8), at(9, 'console opened', 12)],
    endsAt: 21,
    needs: ['running'],
    isHarmless: true,
    isUnpaired: true,
  },
  'new-address': {
    steps: [at(0, 'guest stopped'), at(7, 'guest started at another address')],
    endsAt: 7,
    stoppedUntil: 7,
    needs: [...STOP.needs, 'no name server'],
    mayRevive: true,
    isUnpaired: true,
  },
  'only-warn': { ...CHOICE, steps: [at(0, 'only warn chosen', 15)] },
  unwatched: { ...CHOICE, steps: [at(0, 'watching stopped', 15)] },
  'no-restarts': { ...CHOICE, steps: [at(0, 'restarts forbidden', 15)], needs: [...CHOICE.needs, 'restarts'] },
  'mains-dip': { steps: [[0, 'blackout', '', 1]], endsAt: 1, needs: ['ups'], isHarmless: true, isUnpaired: true },
} as const satisfies Record<string, GuestEvent>

export type EventName = keyof typeof EVENTS
export const EVENT_NAMES = Object.keys(EVENTS) as EventName[]

/** An event, and the minute of its story at which it begins. */
export type Occurrence = { readonly name: EventName; readonly minute: number; readonly request?: FailingRequest }

const eventOf = (name: EventName): GuestEvent => EVENTS[name]

/** Reports whether an event can follow the earlier ones, if the watchdog does its part. */
export function isPossible(
  { subject, onPage, restarts, upses }: SiteSpec,
  earlier: readonly Occurrence[],
  { name, minute }: Occurrence,
): boolean {
  const sinceRevival = earlier.slice(
    Math.max(
      0,
      earlier.findLastIndex((each) => eventOf(each.name).mayRevive),
    ),
  )
  const lasts = (until: (event: GuestEvent) => number | undefined, occurrences = earlier) =>
    occurrences.some((each) => minute < each.minute + (until(eventOf(each.name)) ?? 0))
  const isRunning = !lasts(({ stoppedUntil }) => stoppedUntil, sinceRevival)
  const isMet: Record<Need, boolean> = {
    vm: subject !== 'container' && subject !== 'pihole',
    application: subject !== 'bare-vm',
    'several applications': subject === 'pihole' || subject === 'docker-vm',
    'name server': subject === 'pihole',
    'no name server': subject !== 'pihole',
    page: onPage === true,
    restarts: restarts === true,
    ups: upses !== undefined,
    'no choice': !lasts(({ choiceUntil }) => choiceUntil),
    running: isRunning,
    serving: isRunning && !lasts(({ downUntil }) => downUntil, sinceRevival),
    'live application': !lasts(({ deadUntil }) => deadUntil),
    unlocked: !lasts(({ lockedUntil }) => lockedUntil),
    'no backup': !lasts(({ backupUntil }) => backupUntil),
    'earlier failure': earlier.some((each) => canFailSubject(eventOf(each.name))),
    'nothing earlier': earlier.length === 0,
  }
  return (eventOf(name).needs ?? []).every((need) => isMet[need])
}

const canFailSubject = ({ steps, isHarmless }: GuestEvent) =>
  !isHarmless && steps.some(([, kind, subject]) => subject === SUBJECT && !/stopped|started|rebooted/.test(kind))

export const isOnlyInHousehold = (name: EventName) =>
  eventOf(name).needs?.some((need) => need === 'several applications' || need === 'name server') === true

/** Reports whether only some sites have an event. */
export const isSpecial = (name: EventName) =>
  isOnlyInHousehold(name) || eventOf(name).needs?.some((need) => need === 'page' || need === 'ups') === true

export const isHarmless = (name: EventName) => eventOf(name).isHarmless === true

export const isPaired = (name: EventName) => eventOf(name).isUnpaired !== true

/** An event is followed within a minute of its beginning or its end, or about ten minutes after either. */
export function listGaps(name: EventName): number[] {
  const { endsAt = 0 } = eventOf(name)
  const gaps = [0.5, 10.2, endsAt + 0.5, endsAt + 10.2].map((gap) => Number(gap.toFixed(1)))
  // Ten minutes after an end that comes within two minutes are also about ten minutes after the beginning.
  const distinct = gaps.filter((gap, index) => gaps.indexOf(gap) === index && (index < 3 || endsAt > 2))
  return distinct.toSorted((a, b) => a - b)
}

function listSteps({ name, request }: Occurrence): readonly Episode[] {
  if (request === undefined) return eventOf(name).steps
  return [[0, request.how === 'error' ? 'requests fail' : 'requests time out', request.kind, REQUEST_MINUTES]]
}

export function toEpisodes(occurrences: readonly Occurrence[]): Episode[] {
  const episodes = occurrences.flatMap((each) =>
    listSteps(each).map(([after, ...rest]): Episode => [Number((each.minute + after).toFixed(3)), ...rest]),
  )
  return episodes.toSorted(([a], [b]) => a - b)
}
