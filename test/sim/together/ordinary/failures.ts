import { buildNight, type Happening, type Hardware, SITE_NAMES, type SiteName } from './nights.ts'

const UPS = { upses: 'one' } as const
const NAS = { storage: 'nas', nasPower: 'mains' } as const
/** These seconds keep a failure off the grid of the polls. */
const DELAY_SECONDS = 12

const FAILURES = {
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
  'switch-5min': { episodes: () => [[0, 'network fails', '', 5]] },
  'guest-killed': { episodes: () => [[0, 'guest killed', 'postgres']] },
  'nas-reboots': { traits: NAS, episodes: () => [[0, 'nas reboots']] },
} satisfies Record<string, Happening>

type Failure = keyof typeof FAILURES

const fail = (failure: Failure, site: SiteName, hardware: Hardware = 'plain') =>
  buildNight(failure, FAILURES[failure], { site, hardware, delaySeconds: DELAY_SECONDS })

/** The watchdog hangs with its only node, so only a hardware timer could help. */
const IMPOSSIBLE = 'hang lone/container'

/** Every failure on every site. The figures of two releases compare only as long as these nights stay the same. */
export const PLAIN_FAILURES = (Object.keys(FAILURES) as Failure[])
  .flatMap((failure) => SITE_NAMES.map((site) => fail(failure, site)))
  .filter(({ name }) => name !== IMPOSSIBLE)

/** Each kind of hardware meets the failures in which it makes a difference. */
export const HARDWARE_FAILURES = [
  fail('hang', 'two/outside', 'no-meter'),
  fail('ups-7min', 'two/container', 'no-meter'),
  fail('hang', 'two/outside', 'slow-meter'),
  fail('blackout-10s', 'lone/outside', 'slow-meter'),
  fail('ups-7min', 'three/container', 'slow-meter'),
  fail('hang', 'three/outside', 'swapped-cables'),
  fail('ups-7min', 'three/outside', 'swapped-cables'),
  fail('hang', 'lone/outside', '14W-off'),
  fail('ups-7min', 'three/outside', '14W-off'),
  fail('hang', 'two/container', '32W-off'),
  fail('ups-25min', 'two/outside', '32W-off'),
  fail('hang', 'lone/outside', 'last-state'),
  fail('ups-7min', 'three/container', 'last-state'),
  fail('ups-empty', 'lone/container', 'last-state'),
  fail('ups-7min', 'two/outside', 'forgets-wake'),
  fail('ups-empty', 'lone/outside', 'forgets-wake'),
  fail('ups-7min', 'three-ha/container', 'nas-on-mains'),
  fail('ups-empty', 'lone/outside', 'nas-on-mains'),
  fail('ups-7min', 'three-ha/outside', 'slow-guests'),
  fail('ups-20min-usb', 'two/container', 'slow-guests'),
]
