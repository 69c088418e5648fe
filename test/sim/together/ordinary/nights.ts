import type { Episode } from '../sites/episodes.ts'
import { HOMELABS } from '../sites/homelabs.ts'
import type { Story } from '../sites/story.ts'
import { nodesOf, type SiteSpec } from '../sites/traits.ts'

/** What holds in a night in which nothing fails. */
export type Quiet = {
  /** How long the site is watched after the owner is done. */
  readonly watchMinutes: number
}

/**
 * How a night goes, which limits its posts and rings. A failure is repaired, ends by itself or needs the owner. If
 * nothing fails, the owner's act is seen or unseen. Nights are `repaired` or `seen` unless they declare otherwise.
 * If an application that the watchdog has found by itself is gone, the owner is `only warned`.
 */
export type Course = 'repaired' | 'ends by itself' | 'needs the owner' | 'seen' | 'unseen' | 'only warned'

export type OrdinaryNight = {
  /** The event, the site, and the hardware and phase if there are any, as in `shutdown three/outside slow-meter +5s`. */
  readonly name: string
  readonly story: Story
  readonly course: Course
  readonly quiet?: Quiet
  /** Whether a chore begins some seconds later, to meet another phase of the polls. */
  readonly isShifted: boolean
}

/** Something that happens to a site, with the traits that it needs. `nodes` begins with the last node. */
export type Happening = {
  readonly traits?: SiteSpec
  readonly course?: Course
  readonly quiet?: Quiet
  episodes(nodes: readonly string[]): readonly Episode[]
}

const TWO = { nodes: '2', qdevice: 'outside' } as const
const HA = { ha: 'yes', storage: 'ceph 3/2' } as const
const CONTAINER = { watchdog: 'guest' } as const

/** The watchdog runs outside the cluster, or in a container on the first node. */
const PLAIN_SITES = {
  'lone/outside': { nodes: '1' },
  'lone/container': { nodes: '1', ...CONTAINER },
  'two/outside': TWO,
  'two/container': { ...TWO, ...CONTAINER },
  'three/outside': {},
  'three/container': CONTAINER,
  'three-ha/outside': HA,
  'three-ha/container': { ...HA, ...CONTAINER },
} as const satisfies Record<string, SiteSpec>

const SITES = { ...PLAIN_SITES, ...HOMELABS }

/** On these sites, every night also shows that an application is not blamed for its node, storage, network or mains. */
const SITES_WITH_APPLICATION: readonly SiteName[] = ['two/container', 'three-ha/outside', 'tower', 'server']
const WITH_APPLICATION = { application: { guest: 'postgres', restart: true } }

const HARDWARE = {
  plain: {},
  'no-meter': { outlets: 'unmetered' },
  'slow-meter': { meter: 'slow' },
  'swapped-cables': { mapping: 'swapped' },
  '14W-off': { watts: '14 and 90' },
  '32W-off': { watts: '32 and 140' },
  'last-state': { firmware: 'last state' },
  // Wake-on-LAN matters only if nothing else starts a node.
  'forgets-wake': { wakeOnLan: 'forgotten', outlets: 'none', firmware: 'stays off' },
  'nas-on-mains': { storage: 'nas', nasPower: 'mains' },
  'slow-guests': { guestStop: 'slow' },
} as const satisfies Record<string, SiteSpec>

export type SiteName = keyof typeof SITES
export type Hardware = keyof typeof HARDWARE
export const PLAIN_SITE_NAMES = Object.keys(PLAIN_SITES) as readonly SiteName[]

/** The nights that go differently from the others of their kind. A name without its phase stands for every phase. */
const COURSES: Readonly<Record<string, Course>> = {
  // These end with a node down.
  'ups-25min lone/container': 'needs the owner',
  'hang three/outside swapped-cables': 'needs the owner',
  'ups-empty lone/container last-state': 'needs the owner',
  'ups-empty lone/outside forgets-wake': 'needs the owner',
  // The watchdog shuts down its own node without a NUT primary. The site comes back only because the battery runs out.
  'ups-empty lone/container': 'needs the owner',
  'ups-empty two/container': 'needs the owner',
  'ups-empty three/container': 'needs the owner',
  'ups-empty three-ha/container': 'needs the owner',
  // The node has no outlet, so nothing would have repaired a hang.
  'crash trio': 'ends by itself',
  // The journals end between two polls, and no peer is left to see the nodes leave.
  'site-shutdown three/outside no-meter +0s': 'unseen',
  // Only its peers see the node leave, and its meter says that it still runs.
  'quick-shutdown three/outside swapped-cables': 'unseen',
}

type Setting = { readonly site: SiteName; readonly hardware: Hardware; readonly delaySeconds: number }

export function buildNight(event: string, happening: Happening, setting: Setting): OrdinaryNight {
  const { site, hardware, delaySeconds } = setting
  const { traits, quiet } = happening
  const application = SITES_WITH_APPLICATION.includes(site) && WITH_APPLICATION
  const spec = { ...SITES[site], ...application, ...traits, ...HARDWARE[hardware] }
  const episodes = happening
    .episodes(nodesOf(spec).toReversed())
    .map(([minute, ...rest]): Episode => [minute + delaySeconds / 60, ...rest])
  const name = [event, site, hardware !== 'plain' && hardware].filter(Boolean).join(' ')
  const phase = quiet === undefined ? '' : ` +${delaySeconds}s`
  const course =
    COURSES[name + phase] ?? COURSES[name] ?? happening.course ?? (quiet === undefined ? 'repaired' : 'seen')
  const isShifted = quiet !== undefined && delaySeconds > 0
  return { name: name + phase, story: { site: spec, episodes }, course, quiet, isShifted }
}
