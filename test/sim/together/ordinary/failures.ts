import type { SiteSpec } from '../sites/traits.ts'
import {
  buildNight,
  type Happening,
  type Hardware,
  type OrdinaryNight,
  PLAIN_SITE_NAMES,
  type SiteName,
} from './nights.ts'

const UPS = { upses: 'one' } as const
const NAS = { storage: 'nas', nasPower: 'mains' } as const
/** These seconds keep a failure off the grid of the polls. */
const DELAY_SECONDS = 12

const ON_EVERY_PLAIN_SITE = {
  hang: { episodes: ([last]) => [[0, 'hang', last]] },
  crash: { episodes: ([last]) => [[0, 'panic', last]] },
  'blackout-10s': { episodes: () => [[0, 'blackout', '', 1 / 6]] },
  'blackout-10s-nas': { traits: NAS, episodes: () => [[0, 'blackout', '', 1 / 6]] },
  // The battery lasts 25 minutes with every node running.
  'ups-7min': { traits: UPS, episodes: () => [[0, 'blackout', '', 7]] },
  'ups-25min': { traits: UPS, episodes: () => [[0, 'blackout', '', 25.1]] },
  // The UPS's USB cable goes to the first node, which runs upsd and upsmon.
  'ups-20min-usb': { traits: { ...UPS, upsd: 'node', primary: 'upsmon' }, episodes: () => [[0, 'blackout', '', 20]] },
  'ups-empty': { traits: UPS, episodes: () => [[0, 'battery runs out', '', 10]] },
  'switch-5min': { course: 'ends by itself', episodes: () => [[0, 'network fails', '', 5]] },
  'guest-killed': { episodes: () => [[0, 'guest killed', 'postgres']] },
  'nas-reboots': { course: 'ends by itself', traits: NAS, episodes: () => [[0, 'nas reboots']] },
} satisfies Record<string, Happening>

const FAILURES = {
  ...ON_EVERY_PLAIN_SITE,
  'ups-1min': { traits: UPS, episodes: () => [[0, 'blackout', '', 1]] },
  'ups-12min': { traits: UPS, episodes: () => [[0, 'blackout', '', 12]] },
  'ups-20min': { traits: UPS, episodes: () => [[0, 'blackout', '', 20]] },
  // The UPS shows 25 minutes, and turns off after two thirds of them without reporting a low battery.
  'worn-battery': { traits: { ...UPS, gauge: 'optimistic' }, episodes: () => [[0, 'battery runs out', '', 10]] },
  'blackout-late-nas': {
    traits: NAS,
    episodes: () => [
      [0, 'nas is slow', '', 8],
      [0, 'blackout', '', 1 / 6],
    ],
  },
  'pvestatd-killed': { episodes: ([last]) => [[0, 'pvestatd killed', last]] },
  'brown-out': { episodes: ([last]) => [[0, 'brown-out', last]] },
  // The owner's reboot shows the watchdog how long the node needs to boot.
  'brown-out-after-reboot': {
    episodes: ([last]) => [
      [0, 'reboot', last],
      [12, 'brown-out', last],
    ],
  },
  'self-fence': { episodes: ([last]) => [[0, 'partition', last, 1.5]] },
  'first-node-hangs': { episodes: () => [[0, 'hang', 'pve1']] },
} satisfies Record<string, Happening>

type Failure = keyof typeof FAILURES

const fail = (failure: Failure, site: SiteName, hardware: Hardware = 'plain') =>
  buildNight(failure, FAILURES[failure], { site, hardware, delaySeconds: DELAY_SECONDS })

/** Returns a night for `measure` or `compareNight`, on a site of the table with further traits. */
export function failWith(failure: Failure, site: SiteName, traits: SiteSpec): OrdinaryNight {
  const night = fail(failure, site)
  return { ...night, story: { ...night.story, site: { ...night.story.site, ...traits } } }
}

/** The watchdog hangs with its only node, so only a hardware timer could help. */
const IMPOSSIBLE = 'hang lone/container'

/** Every failure on every site. The figures of two releases compare only as long as these nights stay the same. */
export const PLAIN_FAILURES = (Object.keys(ON_EVERY_PLAIN_SITE) as Failure[])
  .flatMap((failure) => PLAIN_SITE_NAMES.map((site) => fail(failure, site)))
  .filter(({ name }) => name !== IMPOSSIBLE)

/** Each kind of hardware meets the failures in which it makes a difference. */
export const HARDWARE_FAILURES = [
  fail('hang', 'two/outside', 'no-meter'),
  fail('ups-12min', 'two/container', 'no-meter'),
  fail('hang', 'two/outside', 'slow-meter'),
  fail('blackout-10s', 'lone/outside', 'slow-meter'),
  fail('ups-12min', 'three/container', 'slow-meter'),
  fail('hang', 'three/outside', 'swapped-cables'),
  fail('ups-12min', 'three/outside', 'swapped-cables'),
  fail('hang', 'lone/outside', '14W-off'),
  fail('ups-12min', 'three/outside', '14W-off'),
  fail('hang', 'two/container', '32W-off'),
  fail('ups-25min', 'two/outside', '32W-off'),
  fail('hang', 'lone/outside', 'last-state'),
  fail('ups-12min', 'three/container', 'last-state'),
  fail('ups-empty', 'lone/container', 'last-state'),
  fail('ups-12min', 'two/outside', 'forgets-wake'),
  fail('ups-empty', 'lone/outside', 'forgets-wake'),
  fail('ups-12min', 'three-ha/container', 'nas-on-mains'),
  fail('ups-empty', 'lone/outside', 'nas-on-mains'),
  fail('ups-12min', 'three-ha/outside', 'slow-guests'),
  fail('ups-20min-usb', 'two/container', 'slow-guests'),
]

/** Many guests and slow boots show costs that the plain sites hide. */
export const HOMELAB_FAILURES = [
  fail('ups-1min', 'duo-pi'),
  fail('ups-7min', 'tower'),
  fail('ups-7min', 'duo-pi'),
  fail('ups-7min', 'rack'),
  fail('ups-20min', 'tower'),
  fail('ups-20min', 'duo-pi'),
  fail('ups-empty', 'tower'),
  fail('ups-empty', 'rack'),
  fail('blackout-10s', 'mini'),
  fail('blackout-10s', 'duo'),
  fail('blackout-10s', 'ha-nas'),
  fail('blackout-10s', 'trio'),
  fail('blackout-late-nas', 'server'),
  fail('brown-out', 'server'),
  fail('brown-out-after-reboot', 'duo'),
  fail('pvestatd-killed', 'mini'),
  fail('pvestatd-killed', 'ha-nas'),
  fail('crash', 'rack'),
  fail('crash', 'trio'),
  fail('hang', 'server'),
  fail('hang', 'duo'),
  fail('first-node-hangs', 'ha-nas'),
]

/** The plan keeps its reserve for these nights. */
export const WORN_BATTERIES = [fail('worn-battery', 'lone/outside'), fail('worn-battery', 'lone/container')]

/** A node loses corosync for 90 seconds. It resets itself only on a site with HA. */
export const SELF_FENCES = [
  fail('self-fence', 'three-ha/outside'),
  fail('self-fence', 'three-ha/container'),
  fail('self-fence', 'rack'),
]
