import { crc32 } from 'node:zlib'
import { seededRandom } from '../../../../e2e/site/seeded-random.ts'
import { REQUEST_KINDS } from '../../failing-requests.ts'
import type { Story } from '../story.ts'
import { MINI_PC, pickWeighted, type SiteSpec } from '../traits.ts'
import {
  EVENT_NAMES,
  type EventName,
  isHarmless,
  isPaired,
  isPossible,
  isSpecial,
  listGaps,
  type Occurrence,
  toEpisodes,
} from './events.ts'

/** A story about one guest of a mini PC. Its name, such as `vm+restarts: app-dies @0.5 reboot`, tells it in short. */
export type GuestStory = { readonly name: string; readonly events: readonly EventName[]; readonly story: Story }

type Subject = NonNullable<SiteSpec['subject']>
const SUBJECT_WEIGHTS = { vm: 2, 'bare-vm': 1, container: 1 }
const HOUSEHOLD_WEIGHTS = { pihole: 3, 'docker-vm': 2 }
/** The events that only some sites have would otherwise be rare among so many others. */
const SPECIAL_EVENT_CHANCE = 0.35
const ON_PAGE_CHANCE = 0.25

/** The watchdog runs on the second node of a cluster, so it sees the reboot of the subject's node. */
const ELSEWHERE = { on: { watchdog: 'pve2' } }
const CLUSTERS = {
  'two-nodes-ups': { ...ELSEWHERE, nodes: '2', upses: 'one' },
  'two-nodes-ha': { ...ELSEWHERE, nodes: '2', ha: 'yes', storage: 'nas', qdevice: 'outside' },
  'three-nodes-ups': { ...ELSEWHERE, nodes: '3', upses: 'one' },
  'three-nodes-ha': { ...ELSEWHERE, nodes: '3', ha: 'yes', storage: 'nas' },
} as const satisfies Record<string, SiteSpec>
const CLUSTER_CHANCE = 0.2

/** How the site of a longer story differs from a mini PC whose configuration lists the subject. */
type Variant = { readonly cluster?: keyof typeof CLUSTERS; readonly onPage?: boolean }

/** From this seed on, each draws a longer story about one guest. The weekly random nights stay below it. */
export const FIRST_GUEST_SEED = 2_000_000_001
/** From this seed on, that guest is the name server of the house, or a VM with several applications. */
export const FIRST_HOUSEHOLD_SEED = 2_100_000_001

const FAILING_REQUESTS = REQUEST_KINDS.flatMap((kind) => (['error', 'timeout'] as const).map((how) => ({ kind, how })))

function describeOccurrence({ name, minute, request }: Occurrence, index: number): string {
  const event = request === undefined ? name : `${name}(${request.kind},${request.how})`
  return index === 0 ? event : `@${minute} ${event}`
}

/** The rest of a story decides which request fails, so that a new event changes no other story. */
function chooseRequests(subject: Subject, occurrences: readonly Occurrence[]): Occurrence[] {
  const plot = `${subject} ${occurrences.map(describeOccurrence)}`
  return occurrences.map((each, index) => {
    if (each.name !== 'request-fails') return each
    return { ...each, request: FAILING_REQUESTS[crc32(`${index} ${plot}`) % FAILING_REQUESTS.length] }
  })
}

function buildSite(subject: Subject, restarts: boolean, { cluster, onPage }: Variant): SiteSpec {
  return {
    ...MINI_PC,
    ...(cluster && CLUSTERS[cluster]),
    subject,
    ...(restarts && { restarts }),
    ...(onPage && { onPage }),
  }
}

function buildStory(
  subject: Subject,
  restarts: boolean,
  plain: readonly Occurrence[],
  variant: Variant = {},
): GuestStory {
  const traits = [subject, restarts && 'restarts', variant.onPage && 'page', variant.cluster].filter(Boolean)
  const occurrences = chooseRequests(subject, plain)
  const steps = occurrences.map(describeOccurrence)
  return {
    name: `${traits.join('+')}: ${steps.join(' ')}`,
    events: occurrences.map(({ name }) => name),
    story: { site: buildSite(subject, restarts, variant), episodes: toEpisodes(occurrences) },
  }
}

/** No pair has a third repair, or a failure after a remedy that has helped. */
const TRIPLES: readonly (readonly [Subject, restarts: boolean, ...EventName[]])[] = [
  ['vm', false, 'killed', 'killed', 'killed'],
  ['container', false, 'killed', 'killed', 'killed'],
  ['vm', true, 'app-dies', 'app-dies', 'app-dies'],
  ['bare-vm', true, 'hangs', 'hangs', 'hangs'],
  ...(['app-dies', 'hangs', 'io-error', 'crash'] as const).map((name) => ['vm', false, name, 'remedy', name] as const),
]
const TRIPLE_GAP_MINUTES = 20

/** Lists each failure alone, every ordered pair of events that is possible and is not harmless, and a few triples. */
export function listPairs(): GuestStory[] {
  const triples = TRIPLES.map(([subject, restarts, ...names]) =>
    buildStory(
      subject,
      restarts,
      names.map((name, index) => ({ name, minute: index * TRIPLE_GAP_MINUTES })),
    ),
  )
  const names = EVENT_NAMES.filter(isPaired)
  const pairs = (Object.keys(SUBJECT_WEIGHTS) as Subject[]).flatMap((subject) =>
    names
      .filter((name) => isPossible({ subject }, [], { name, minute: 0 }))
      .flatMap((name) => {
        const alone = isHarmless(name) ? [] : [false, true].map((is) => buildStory(subject, is, [{ name, minute: 0 }]))
        return [...alone, ...names.flatMap((second) => listStoriesOfPair(subject, name, second))]
      }),
  )
  return [...pairs, ...triples]
}

/** The gaps of a pair take turns in allowing restarts. For a subject that gets only one gap, the pairs take turns. */
function listStoriesOfPair(subject: Subject, firstName: EventName, secondName: EventName): GuestStory[] {
  if (isHarmless(firstName) && isHarmless(secondName)) return []
  const first = { name: firstName, minute: 0 }
  const seconds = listGaps(firstName)
    .map((minute) => ({ name: secondName, minute }))
    .filter((second) => isPossible({ subject }, [first], second))
  const [row, column] = [EVENT_NAMES.indexOf(firstName), EVENT_NAMES.indexOf(secondName)]
  const chosen = Math.floor((row + column) / 2) % seconds.length
  // A reset changes every story of a hung VM that has no application, so those are played with and without it.
  const mayBeReset = subject === 'bare-vm' && [firstName, secondName].includes('hangs')
  const settings = mayBeReset ? [false, true] : [(row + column) % 2 === 1]
  return seconds.flatMap((second, index) => {
    if (subject === 'vm') return buildStory(subject, (row + column + index) % 2 === 1, [first, second])
    return index === chosen ? settings.map((restarts) => buildStory(subject, restarts, [first, second])) : []
  })
}

/** Draws three to six events. Each follows the one before it after one of that event's gaps. */
export function drawGuestStory(seed: number): GuestStory {
  const random = seededRandom(seed)
  const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
  const isHousehold = seed >= FIRST_HOUSEHOLD_SEED
  const subject = isHousehold ? pickWeighted(random, HOUSEHOLD_WEIGHTS) : pickWeighted(random, SUBJECT_WEIGHTS)
  const restarts = random() < 0.5
  const variant = {
    onPage: random() < ON_PAGE_CHANCE && (subject === 'vm' || subject === 'container'),
    cluster: random() < CLUSTER_CHANCE ? pick(Object.keys(CLUSTERS) as (keyof typeof CLUSTERS)[]) : undefined,
  }
  const site = buildSite(subject, restarts, variant)
  const count = pick([3, 4, 5, 6])
  const occurrences: Occurrence[] = []
  let minute = 0
  while (occurrences.length < count) {
    const possible = EVENT_NAMES.filter((name) => isPossible(site, occurrences, { name, minute }))
    const needsHarm = occurrences.length === count - 1 && occurrences.every(({ name }) => isHarmless(name))
    const allowed = possible.filter((each) => !needsHarm || !isHarmless(each))
    const special = random() < SPECIAL_EVENT_CHANCE ? allowed.filter(isSpecial) : []
    const name = pick(special.length > 0 ? special : allowed)
    occurrences.push({ name, minute })
    // The jitter keeps the events off the grid of every poll.
    minute = Number((minute + pick(listGaps(name)) + random() * 0.4).toFixed(2))
  }
  return buildStory(subject, restarts, occurrences, variant)
}
