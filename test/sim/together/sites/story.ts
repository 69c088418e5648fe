import { seededRandom } from '../../../e2e/site/seeded-random.ts'
import { guestsOf } from './build.ts'
import { drawSite, nodesOf, pickWeighted, type SiteSpec } from './traits.ts'

/** What can happen in a night, with its weight and its sentence. `$` stands for the subject and `#` for the duration. */
const EVENTS = {
  hang: [16, '$ hangs'],
  blackout: [24, 'the mains fail for # min'],
  'board fails': [4, 'the board of $ fails, so that it will not boot again'],
  'boot hangs': [0, 'the next boot of $ hangs'],
  'guest crashes': [6, '$ crashes, and its owner starts it # min later'],
  'guest panics': [5, 'the kernel of $ panics, and its owner restarts it # min later'],
  'disk fails': [5, 'a disk of $ fails'],
  'disk dies': [2, 'a disk of $ fails, and drops off the bus # min later'],
  'ceph fails': [10, 'an OSD becomes full'],
  'database is damaged': [6, 'the watchdog crashes, and its database is damaged'],
  shutdown: [9, 'the owner shuts $ down'],
  button: [3, 'the owner presses the power button of each node that is off'],
  firmware: [8, 'the owner puts $ into maintenance, and flashes its firmware for # min'],
  fsck: [3, 'the owner reboots $, and sits at an fsck prompt for # min'],
  maintenance: [3, 'the owner puts $ into maintenance for # min'],
  pause: [3, 'the owner pauses the watchdog for # min'],
  // Only kept stories have this episode, so that each seed keeps its night.
  'drain and bad boot': [0, 'the owner drains $, reboots it, and ends its maintenance during a boot that hangs'],
  update: [8, 'the owner starts an update of all nodes'],
  reload: [3, 'the owner reloads the watchdog'],
  restart: [9, 'the owner restarts the watchdog'],
} as const

export type EventKind = keyof typeof EVENTS
export type Episode = readonly [minute: number, kind: EventKind, subject?: string, minutes?: number]

/** A site and what happens to it. It is plain data, so a failing story can be pasted into a test. */
export type Story = { readonly site: SiteSpec; readonly episodes: readonly Episode[] }

export function drawStory(seed: number): Story {
  const random = seededRandom(seed)
  const site = drawSite(random, seededRandom(seed + 1_000_003))
  const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
  const weights = Object.fromEntries(Object.entries(EVENTS).map(([kind, [weight]]) => [kind, weight]))
  if (!site.storage?.startsWith('ceph')) weights['ceph fails'] = 0
  // Nobody could tell the crash of a guest that does not start at boot from its shutdown.
  const guests = guestsOf(site).filter(({ onboot }) => onboot)
  const subjects: Partial<Record<EventKind, string[]>> = {
    'guest crashes': guests.map(({ name }) => name),
    'guest panics': guests.filter(({ type }) => type !== 'lxc').map(({ name }) => name),
  }
  const favourite = pick(nodesOf(site))
  let [minute, mainsBackMinute] = [0, 0]
  const episodes = Array.from({ length: pick([2, 3, 3, 4, 4, 5, 6]) }, (_, index): Episode => {
    // Most episodes begin while an earlier one is still under way, and many strike the same node.
    if (index > 0) minute += pick([0.25, 1, 2, 3, 5, 7, 10, 15, 25])
    const kind = pickWeighted(random, { ...weights, ...(minute < mainsBackMinute && { blackout: 0 }) }) as EventKind
    const [, sentence] = EVENTS[kind]
    const subject = sentence.includes('$') ? pick(subjects[kind] ?? [favourite, ...nodesOf(site)]) : undefined
    const minutes = pick(kind === 'blackout' ? [0.2, 2, 7, 10, 17, 30, 45] : [8, 20, 30, 45, 60])
    if (kind === 'blackout') mainsBackMinute = minute + minutes
    if (sentence.includes('#')) return [minute, kind, subject ?? '', minutes]
    return subject === undefined ? [minute, kind] : [minute, kind, subject]
  })
  return { site, episodes }
}

export function describeEpisode([, kind, subject = '', minutes]: Episode): string {
  return EVENTS[kind][1].replace('$', subject).replace('#', `${minutes}`)
}

/** Tells a story in sentences, and then as the data that a test needs. */
export function describeStory(story: Story): string {
  const { on = {}, ...traits } = story.site
  const differences = [
    ...Object.entries(traits).map(([trait, variant]) => `${trait}: ${variant}`),
    ...Object.entries(on).map(([service, node]) => `${service} on ${node}`),
  ]
  return [
    `The site is the plainest one${differences.length === 0 ? '' : `, except for ${differences.join(', ')}`}.`,
    ...story.episodes.map((episode) => `At minute ${episode[0]}, ${describeEpisode(episode)}.`),
    JSON.stringify(story),
  ].join('\n')
}
