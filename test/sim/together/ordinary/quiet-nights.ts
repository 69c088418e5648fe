import { buildNight, type Happening, type Hardware, type SiteName } from './nights.ts'

/** Each watch outlasts a wait of the watchdog: 10 minutes for a boot, 15 for a lone witness, 30 in a mass failure. */
const PAST_BOOT_GRACE = { watchMinutes: 13 }
const PAST_ONE_SILENCE = { watchMinutes: 20 }
const PAST_MASS_FAILURE = { watchMinutes: 35 }

const CHORES = {
  shutdown: { quiet: PAST_ONE_SILENCE, episodes: ([last]) => [[0, 'shutdown', last]] },
  // This one fits between two polls of the journal, so that at some phases only the peers see the node leave.
  'quick-shutdown': {
    traits: { guestStop: 'quickest' },
    quiet: PAST_ONE_SILENCE,
    episodes: ([last]) => [[0, 'shutdown', last]],
  },
  reboot: { quiet: PAST_BOOT_GRACE, episodes: ([last]) => [[0, 'reboot', last]] },
  'site-shutdown': { quiet: PAST_MASS_FAILURE, episodes: (nodes) => nodes.map((node) => [0, 'shutdown', node]) },
  // The owner runs `poweroff` in one terminal after another.
  'quick-site-shutdown': {
    course: 'unseen',
    traits: { guestStop: 'quickest' },
    quiet: PAST_MASS_FAILURE,
    episodes: (nodes) => nodes.map((node, index) => [index / 10, 'shutdown', node]),
  },
  'site-shutdown-in-turn': {
    quiet: PAST_MASS_FAILURE,
    episodes: (nodes) => nodes.map((node, index) => [index, 'shutdown', node]),
  },
  'site-reboot': { quiet: PAST_BOOT_GRACE, episodes: (nodes) => nodes.map((node) => [0, 'reboot', node]) },
  'firmware-8min': { quiet: { watchMinutes: 6 }, episodes: ([last]) => [[0, 'firmware setup', last, 8]] },
  'firmware-20min': {
    course: 'unseen',
    quiet: PAST_BOOT_GRACE,
    episodes: ([last]) => [[0, 'firmware setup', last, 20]],
  },
  'firmware-in-maintenance': {
    quiet: { watchMinutes: 6 },
    episodes: ([last]) => [
      [0, 'maintenance', last, 25],
      [1, 'firmware setup', last, 20],
    ],
  },
  'guest-shutdown': { quiet: PAST_BOOT_GRACE, episodes: () => [[0, 'guest shutdown', 'postgres']] },
  'guest-poweroff': { course: 'unseen', quiet: PAST_BOOT_GRACE, episodes: () => [[0, 'guest poweroff', 'postgres']] },
  // In the remaining nights, the owner stops the watchdog first.
  'unseen-guest-shutdown': {
    course: 'unseen',
    quiet: PAST_BOOT_GRACE,
    episodes: () => [
      [0, 'stop watchdog', '', 5],
      [1, 'guest shutdown', 'postgres'],
    ],
  },
  'unseen-shutdown': {
    course: 'unseen',
    quiet: PAST_ONE_SILENCE,
    episodes: ([last]) => [
      [0, 'stop watchdog', '', 5],
      [1, 'shutdown', last],
    ],
  },
  'unseen-site-shutdown': {
    course: 'unseen',
    quiet: PAST_MASS_FAILURE,
    episodes: (nodes) => [[0, 'stop watchdog', '', 5], ...nodes.map((node) => [1, 'shutdown', node] as const)],
  },
  'unseen-last-shutdown': {
    course: 'unseen',
    quiet: PAST_MASS_FAILURE,
    episodes: (nodes) => [
      ...nodes.slice(0, -1).map((node) => [0, 'shutdown', node] as const),
      [15, 'stop watchdog', '', 5],
      [16, 'shutdown', nodes.at(-1)],
    ],
  },
} satisfies Record<string, Happening>

/** The journal of a node that has peers is read every 15 seconds. */
const EVERY_PHASE = [0, 5, 10]

type Row = readonly [chore: keyof typeof CHORES, site: SiteName, hardware: Hardware, delaysSeconds: readonly number[]]

const ROWS: readonly Row[] = [
  ['quick-shutdown', 'lone/outside', 'no-meter', EVERY_PHASE],
  ['quick-shutdown', 'two/outside', 'no-meter', [5, 10]],
  ['quick-shutdown', 'two/outside', 'slow-meter', EVERY_PHASE],
  ['quick-shutdown', 'three/outside', 'swapped-cables', EVERY_PHASE],
  ['quick-shutdown', 'two/outside', '14W-off', [5, 10]],
  ['quick-shutdown', 'two/container', '32W-off', EVERY_PHASE],
  ['shutdown', 'two/container', 'plain', [0, 20]],
  ['shutdown', 'three-ha/outside', 'plain', [5]],
  ['shutdown', 'two/outside', 'last-state', [25]],
  ['shutdown', 'two/outside', 'forgets-wake', [0]],
  ['shutdown', 'two/container', 'slow-guests', [0, 10]],
  ['reboot', 'lone/container', 'plain', [0]],
  ['reboot', 'lone/outside', 'slow-guests', [20]],
  ['reboot', 'two/outside', 'slow-meter', [0, 10]],
  ['reboot', 'three-ha/container', 'swapped-cables', [5]],
  ['site-shutdown', 'three/outside', 'no-meter', [0, 10]],
  ['site-shutdown', 'three-ha/outside', '32W-off', [5]],
  ['site-shutdown', 'three/container', 'nas-on-mains', [20]],
  ['quick-site-shutdown', 'two/outside', 'no-meter', EVERY_PHASE],
  ['quick-site-shutdown', 'three/outside', '32W-off', [5]],
  ['site-shutdown-in-turn', 'two/outside', '14W-off', [0, 10]],
  ['site-shutdown-in-turn', 'three/outside', 'slow-meter', [5]],
  ['site-reboot', 'two/outside', 'nas-on-mains', [0]],
  ['site-reboot', 'three/outside', 'slow-guests', [5]],
  ['site-reboot', 'three-ha/container', 'plain', [10]],
  ['firmware-8min', 'lone/outside', 'last-state', [5]],
  ['firmware-8min', 'two/container', '32W-off', [0, 10]],
  ['firmware-20min', 'two/outside', 'plain', EVERY_PHASE],
  ['firmware-in-maintenance', 'lone/outside', 'plain', [0]],
  ['guest-shutdown', 'lone/container', 'slow-guests', [0, 20]],
  ['guest-shutdown', 'three-ha/outside', 'plain', [10]],
  ['guest-poweroff', 'lone/outside', 'nas-on-mains', [0, 20]],
  ['guest-poweroff', 'three-ha/container', 'plain', [10]],
  ['unseen-guest-shutdown', 'lone/container', 'plain', [5]],
  ['unseen-shutdown', 'lone/outside', 'plain', [0]],
  ['unseen-shutdown', 'lone/outside', 'no-meter', [5]],
  ['unseen-shutdown', 'lone/outside', '32W-off', [10]],
  ['unseen-shutdown', 'two/container', 'no-meter', [5]],
  ['unseen-shutdown', 'three/outside', 'swapped-cables', [10]],
  ['unseen-site-shutdown', 'two/outside', '32W-off', [0]],
  ['unseen-site-shutdown', 'three/outside', 'no-meter', [5]],
  ['unseen-last-shutdown', 'two/outside', 'no-meter', EVERY_PHASE],
]

/** The nights in which nothing fails, and the owner works on the site. */
export const QUIET_NIGHTS = ROWS.flatMap(([chore, site, hardware, delaysSeconds]) =>
  delaysSeconds.map((delaySeconds) => buildNight(chore, CHORES[chore], { site, hardware, delaySeconds })),
)
