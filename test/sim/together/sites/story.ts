import { seededRandom } from '../../../e2e/site/seeded-random.ts'
import { guestsOf, isProvider } from './build.ts'
import { complicate, withWitness } from './complications.ts'
import { describeEpisode, type Episode, type EventKind, MAINS_FAILURES, SENTENCES } from './episodes.ts'
import { drawGuestStory, FIRST_GUEST_SEED } from './pairs/stories.ts'
import { drawSite, listStoragesOnMains, nodesOf, pickWeighted, type SiteSpec, type Traits, traitsOf } from './traits.ts'

/** A site and what happens to it. It is plain data, so a failing story can be pasted into a test. */
export type Story = { readonly site: SiteSpec; readonly episodes: readonly Episode[] }

/**
 * A few episodes that strike the same node within minutes. A guard decides only if its reason and a dead host coincide,
 * which independent episodes would rarely do. An episode that follows `elsewhere` strikes another node. Those that
 * follow `at minecraft` strike that guest, which has no "start at boot", or its node. `later` leaves time for a boot.
 */
type Scene = readonly [weight: number, ...steps: (EventKind | 'elsewhere' | 'at minecraft' | 'later')[]]

const SCENES: readonly Scene[] = [
  [50, 'hang'],
  [5, 'hang', 'elsewhere', 'hang'],
  [5, 'hang', 'restart'],
  [1, 'hang', 'reload'],
  [5, 'wedge'],
  [5, 'panic'],
  [3, 'pveproxy fails'],
  [3, 'reboot', 'pveproxy fails'],
  [4, 'card dies'],
  [10, 'address lost'],
  [3, 'partition'],
  [3, 'partition', 'elsewhere', 'hang'],
  [2, 'board fails', 'hang'],
  [2, 'boot hangs', 'hang'],
  [2, 'guest crashes'],
  [2, 'guest panics'],
  [3, 'guest killed'],
  [12, 'nas reboots'],
  [1, 'disk fails'],
  [1, 'disk dies'],
  [10, 'ceph fails', 'hang'],
  [24, 'blackout'],
  [5, 'blackout', 'hang'],
  [6, 'blackout', 'shutdown'],
  [2, 'battery runs out'],
  [4, 'blackout', 'restart'],
  [2, 'blackout', 'upsd silent'],
  [2, 'boot hangs', 'blackout'],
  [5, 'flapping'],
  [3, 'upsd silent', 'hang'],
  [3, 'strip offline', 'hang'],
  [2, 'hang', 'strip restarts'],
  [2, 'strip replaced', 'hang'],
  [6, 'switch fails'],
  [4, 'network fails'],
  [14, 'route fails'],
  [2, 'packet loss'],
  [2, 'packet loss', 'hang'],
  [2, 'slow answers', 'hang'],
  [2, 'slow answers', 'blackout'],
  [2, 'database is damaged', 'hang', 'resume'],
  [1, 'blackout', 'database is damaged', 'resume'],
  [2, 'disk is full', 'hang'],
  [10, 'etcd fails', 'hang'],
  [10, 'shutdown'],
  [30, 'sleep'],
  [3, 'stop watchdog', 'shutdown'],
  [4, 'shutdown', 'elsewhere', 'stop watchdog', 'shutdown'],
  [2, 'stop watchdog', 'hang'],
  [2, 'guest shutdown'],
  [2, 'guest poweroff'],
  [2, 'guest shutdown', 'blackout'],
  [2, 'guest poweroff', 'blackout'],
  [2, 'blackout', 'guest shutdown'],
  [2, 'guest shutdown', 'hang'],
  [3, 'shutdown', 'restart'],
  [2, 'shutdown', 'button'],
  [3, 'shutdown', 'elsewhere', 'hang'],
  [2, 'shutdown', 'blackout'],
  [2, 'switch off'],
  [2, 'hang', 'switch off'],
  [5, 'firmware'],
  [2, 'fsck'],
  [2, 'firmware setup'],
  [3, 'reboot'],
  [1, 'boot hangs', 'reboot'],
  [3, 'maintenance', 'hang'],
  [2, 'maintenance', 'blackout'],
  [3, 'drain'],
  [1, 'drain and bad boot'],
  [3, 'backup', 'hang'],
  [3, 'pause', 'hang'],
  [3, 'update'],
  [2, 'boot hangs', 'update'],
  [2, 'update', 'blackout'],
  [20, 'nas is slow', 'blackout'],
  [12, 'at minecraft', 'nas is slow', 'nas reboots', 'panic'],
  [3, 'nas is slow', 'update', 'nas reboots'],
  [25, 'at minecraft', 'memory given away', 'panic'],
  [15, 'memory given away', 'blackout'],
  [4, 'guests masked', 'reboot'],
  [4, 'guests masked', 'panic'],
  [8, 'bulk start stopped', 'reboot'],
  [8, 'bulk start stopped', 'panic'],
  [3, 'at minecraft', 'start cancelled', 'panic'],
  [3, 'at minecraft', 'guest paused', 'panic'],
  [3, 'at minecraft', 'guest shutdown', 'panic'],
  [3, 'at minecraft', 'pvestatd dies', 'guest poweroff', 'panic'],
  [3, 'at minecraft', 'pvestatd dies', 'guest killed'],
  [2, 'pvestatd dies', 'blackout'],
]

/** Only the seeds from `FIRST_LOOKALIKE_SEED` on draw these, in which a node that lives looks like a hung one. */
const LOOKALIKE_SCENES: readonly Scene[] = [
  [30, 'address lost'],
  [30, 'address changed'],
  [8, 'address lost', 'hang'],
  [4, 'address changed', 'restart'],
  [4, 'address changed', 'elsewhere', 'hang'],
  [30, 'firmware update'],
  [6, 'firmware update', 'restart'],
  [20, 'reboot', 'later', 'panic'],
  [6, 'reboot', 'later', 'hang'],
]

const hasPeers = ({ nodes }: Traits) => nodes !== '1'
const hasOutlets = ({ outlets }: Traits) => outlets !== 'none'
const hasNasOnMains = (traits: Traits) => listStoragesOnMains(traits).length > 0
const isPair = ({ watchdog }: Traits) => watchdog === 'pair'

/** These steps have an effect only on a site with certain traits. */
const NEEDS: Partial<Record<Scene[number], (traits: Traits) => boolean>> = {
  elsewhere: hasPeers,
  partition: hasPeers,
  drain: hasPeers,
  'drain and bad boot': hasPeers,
  'ceph fails': ({ storage }) => storage.startsWith('ceph'),
  'upsd silent': ({ upses }) => upses !== 'none',
  'battery runs out': ({ upses }) => upses !== 'none',
  'nas reboots': hasNasOnMains,
  'nas is slow': hasNasOnMains,
  'memory given away': ({ memory }) => memory === 'tight',
  // On larger sites, a bulk start has only one guest.
  'bulk start stopped': ({ nodes }) => nodes === '1' || nodes === '2',
  'guest paused': ({ bindMount, address }) => bindMount === 'none' && address === 'dhcp',
  sleep: ({ spare }) => spare === 'yes',
  'strip offline': hasOutlets,
  'strip restarts': hasOutlets,
  'strip replaced': hasOutlets,
  'switch off': hasOutlets,
  'switch fails': ({ watchdog }) => watchdog === 'machine' || watchdog === 'laptop',
  'route fails': isPair,
  'etcd fails': isPair,
}

const FOR_GOOD = Number.POSITIVE_INFINITY
const RECOVERY_MINUTES = 14
const MINUTES: Partial<Record<EventKind, number[]>> = {
  blackout: [0.2, 2, 7, 10, 17, 25, 40],
  'firmware update': [15, 25, 40, 55],
}
const RESTORE_CHANCE = 0.2

/** From this seed on, every third site is the commonest one, and batteries may sag. Lower seeds keep their stories. */
export const FIRST_COMMON_SEED = 1_000_001
const COMMONEST_SITE = { nodes: '1', watchdog: 'guest' } as const
const SAG_CHANCE = 0.3
/** From this seed on, stories also have the lookalike scenes, and another third of the sites is one node with a plug. */
export const FIRST_LOOKALIKE_SEED = 3_000_001
const PLUGGED_SITE = { nodes: '1', watchdog: 'machine', outlets: 'metered' } as const

/** The complications have their own random stream, so a change to them leaves the rest of each story as it is. */
export function drawStory(seed: number): Story {
  if (seed >= FIRST_GUEST_SEED) return drawGuestStory(seed).story
  const random = seededRandom(seed)
  const hasLookalikes = seed >= FIRST_LOOKALIKE_SEED
  const scenes = hasLookalikes ? [...SCENES, ...LOOKALIKE_SCENES] : SCENES
  const chance = seededRandom(~seed)
  const story = complicate(drawPlainStory(drawSiteOfSeed(seed, random), scenes, random), chance)
  return hasLookalikes ? withWitness(story, chance) : story
}

function drawSiteOfSeed(seed: number, random: () => number): SiteSpec {
  if (seed < FIRST_COMMON_SEED) return drawSite(random)
  const isCommonest = (seed - FIRST_COMMON_SEED) % 3 === 0
  const isPlugged = seed >= FIRST_LOOKALIKE_SEED && (seed - FIRST_COMMON_SEED) % 3 === 1
  const gauge = random() < SAG_CHANCE ? 'sagging' : undefined
  return drawSite(random, { ...(isCommonest && COMMONEST_SITE), ...(isPlugged && PLUGGED_SITE), gauge })
}

function drawPlainStory(site: SiteSpec, scenes: readonly Scene[], random: () => number): Story {
  const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
  // Nobody could tell the crash of a guest that does not start at boot from its shutdown.
  const guests = guestsOf(site).filter(({ onboot }) => onboot)
  // These guests stay off for the rest of the night, so they are not the ones that the watchdog needs.
  const workloads = guestsOf(site).filter((guest) => !isProvider(guest))
  const subjects: Partial<Record<EventKind, string[]>> = {
    'guest crashes': guests.map(({ name }) => name),
    'guest killed': workloads.map(({ name }) => name),
    'guest shutdown': workloads.map(({ name }) => name),
    'guest poweroff': workloads.map(({ name }) => name),
    'guest paused': workloads.map(({ name }) => name),
    'start cancelled': workloads.map(({ name }) => name),
    sleep: nodesOf(site).slice(-1),
    'guest panics': guests.filter(({ type }) => type !== 'lxc').map(({ name }) => name),
  }
  const traits = traitsOf(site)
  const nodes = nodesOf(site)
  const ownNode = site.watchdog === 'guest' || site.watchdog === 'pod' ? (site.on?.watchdog ?? 'pve1') : undefined
  const busyUntilMinute = new Map<string, number>()
  const isFree = (subject: string) => minute >= (busyUntilMinute.get(subject) ?? 0)
  const episodes: Episode[] = []
  let minute = 0

  const add = (kind: EventKind, node: string, guest?: string) => {
    const isAboutMains = MAINS_FAILURES.includes(kind)
    if (isAboutMains) minute = Math.max(minute, busyUntilMinute.get('mains') ?? 0)
    // The jitter keeps episodes off the grid of every poll.
    const atMinute = Number((minute + random() / 2).toFixed(3))
    const candidates = subjects[kind]?.filter((name) => name === (guest ?? name)) ?? [node]
    const subject = SENTENCES[kind].includes('$') ? pick(candidates) : undefined
    const minutes = pick(MINUTES[kind] ?? [8, 12, 15, 25])
    if (SENTENCES[kind].includes('#')) episodes.push([atMinute, kind, subject ?? '', minutes])
    else episodes.push(subject === undefined ? [atMinute, kind] : [atMinute, kind, subject])
    if (isAboutMains) busyUntilMinute.set('mains', minute + minutes + 1)
    for (const each of nodes) {
      const downMinutes = estimateDownMinutes(traits, kind, minutes, each === subject)
      if (downMinutes > 0) busyUntilMinute.set(each, Math.max(minute + downMinutes, busyUntilMinute.get(each) ?? 0))
    }
  }

  for (let remaining = pick([1, 2, 2, 2, 3]); remaining > 0; remaining -= 1) {
    minute = Math.max(minute, Math.min(...nodes.map((each) => busyUntilMinute.get(each) ?? 0)))
    if (minute === FOR_GOOD) break
    let scene = drawScene(scenes, random, traits)
    let node = pick(nodes.filter(isFree))
    // A hang leaves nothing to decide without outlets, or on the node of the watchdog, so it gets two more draws.
    for (let draws = 0; draws < 2 && scene.includes('hang') && (node === ownNode || !hasOutlets(traits)); draws += 1) {
      scene = drawScene(scenes, random, traits)
      node = pick(nodes.filter(isFree))
    }
    for (const step of scene) {
      if (step === 'elsewhere') node = pick(nodes.filter((other) => other !== node))
      else if (step === 'later') minute += RECOVERY_MINUTES
      else if (step === 'at minecraft') node = nodes.at(-1) ?? node
      else {
        if (step === 'resume') minute += pick([5, 15])
        add(step, node, scene.includes('at minecraft') ? 'minecraft' : undefined)
        if (step === 'memory given away' || step === 'pvestatd dies') minute += pick([3, 10])
        minute += pick([0.5, 0.5, 1, 2, 3, 6])
      }
    }
    if (node === ownNode && scene.includes('hang')) break
    // Many scenes begin while the one before is still under way.
    minute += pick([0, 2, 5, 10, 20])
  }
  return { site, episodes: hasPeers(traits) && random() < RESTORE_CHANCE ? withRestore(site, episodes) : episodes }
}

/** If the node of the guest without "start at boot" hangs, the owner restores that guest elsewhere a minute later. */
function withRestore(site: SiteSpec, episodes: readonly Episode[]): readonly Episode[] {
  const guest = guestsOf(site).find(({ onboot }) => !onboot)
  const hang = episodes.find(([, kind, node]) => kind === 'hang' && node === guest?.node)
  if (hang === undefined) return episodes
  const restore: Episode = [Number((hang[0] + 1).toFixed(3)), 'guest restored', guest?.name]
  return episodes.toSpliced(episodes.indexOf(hang) + 1, 0, restore)
}

/** Estimates how long an episode keeps a node down. Another scene about that node would do nothing meanwhile. */
function estimateDownMinutes(traits: Traits, kind: EventKind, minutes: number, isSubject: boolean): number {
  const bootMinutes = Number(traits.bootSeconds) / 60
  if (kind === 'battery runs out') return FOR_GOOD
  if (kind === 'blackout' || kind === 'flapping') {
    if (traits.upses !== 'none') return minutes < (traits.timing === 'clock' ? 7 : 10) ? 0 : minutes + RECOVERY_MINUTES
    return traits.firmware === 'stays off' ? FOR_GOOD : minutes + bootMinutes + 1
  }
  if (!isSubject) return 0
  if (kind.startsWith('firmware') || kind === 'fsck') return minutes + 1
  if (kind === 'shutdown' || kind === 'sleep' || kind === 'switch off') return FOR_GOOD
  if (kind === 'wedge' && traits.onWedged === 'alert') return FOR_GOOD
  if (kind !== 'hang' && kind !== 'wedge' && kind !== 'card dies') return 0
  return hasOutlets(traits) && traits.firmware !== 'stays off' ? RECOVERY_MINUTES + bootMinutes : FOR_GOOD
}

function drawScene(scenes: readonly Scene[], random: () => number, traits: Traits) {
  const possible = scenes.filter((scene) => scene.every((step) => NEEDS[step]?.(traits) ?? true))
  const weights = Object.fromEntries(possible.map(([weight], index) => [index, weight]))
  const [, ...steps] = possible[Number(pickWeighted(random, weights))] as Scene
  return steps
}

/** Tells a story in sentences, and then as the data that a test needs. */
export function describeStory(story: Story): string {
  const { on = {}, application, ...traits } = story.site
  const differences = [
    ...Object.entries(traits).map(([trait, variant]) => `${trait}: ${variant}`),
    ...Object.entries(on).map(([service, node]) => `${service} on ${node}`),
    ...(application === undefined ? [] : [`an application in ${application.guest}`]),
  ]
  return [
    `The site is the plainest one${differences.length === 0 ? '' : `, except for ${differences.join(', ')}`}.`,
    ...story.episodes.map((episode) => `At minute ${episode[0]}, ${describeEpisode(episode)}.`),
    JSON.stringify(story),
  ].join('\n')
}
