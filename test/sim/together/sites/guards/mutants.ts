import type { GuardCode } from '../../../../../src/core/codes.ts'
import { type Edit, edit } from '../../../mutant.ts'
import { POWER_MUTANTS } from '../../../power/mutants.ts'
import type { EventKind } from '../episodes.ts'
import type { Story } from '../story.ts'
import { type Traits, traitsOf } from '../traits.ts'

/** Selects the stories in which a mutant could matter, so that the search need not play the others. */
type Filter = (story: Story) => boolean

/** A guard that is removed, or a step of the power failure plan that is broken. */
export type SiteMutant = { readonly name: string; readonly edits: readonly Edit[]; readonly mayMatter: Filter }

/** Selects the stories that begin with these episodes, on a working site with these traits. */
function begins(kinds: readonly EventKind[], wanted: Partial<Traits> = {}, also: Filter = () => true): Filter {
  const traits = { watchdog: 'machine', outlets: 'metered', mapping: 'right', ...wanted }
  return (story) =>
    kinds.every((kind, index) => story.episodes[index]?.[1] === kind) &&
    Object.entries(traits).every(([trait, variant]) => traitsOf(story.site)[trait as keyof Traits] === variant) &&
    also(story)
}

const all =
  (...filters: Filter[]): Filter =>
  (story) =>
    filters.every((filter) => filter(story))
const lasts =
  (minutes: number): Filter =>
  ({ episodes }) =>
    (episodes[0]?.[3] ?? 0) >= minutes
const followsWithin =
  (minutes: number): Filter =>
  ({ episodes: [first, second] }) =>
    first !== undefined && second !== undefined && second[0] - first[0] < minutes
const strikesLastNode: Filter = ({ site, episodes }) => episodes[0]?.[2] === `pve${traitsOf(site).nodes}`
const strikesOwnNode: Filter = ({ site, episodes }) => episodes[0]?.[2] === (site.on?.watchdog ?? 'pve1')
const hasPeers: Filter = ({ site }) => traitsOf(site).nodes !== '1'
const hasCeph: Filter = ({ site }) => traitsOf(site).storage.startsWith('ceph')
/** A second fault would often leave the site broken with or without the mutant. */
const isUndisturbed: Filter = ({ site, episodes }) => episodes.length === 1 && site.firmware === undefined
const hasNoTimer = { timer: 'none', rescue: 'none' } as const
const lone = { nodes: '1', router: 'outside', ...hasNoTimer } as const
const three = { nodes: '3', router: 'outside', ...hasNoTimer } as const
const never: Filter = () => false

const GUARD_FILTERS: Record<GuardCode, Filter> = {
  'host-alive': begins(['packet loss']),
  'self-isolated': begins(['switch fails'], { ...lone, upses: 'none' }),
  storm: begins(['hang', 'hang'], { nodes: '2', qdevice: 'outside', ...hasNoTimer }),
  'startup-grace': begins(['hang', 'restart'], lone, followsWithin(1.2)),
  'boot-grace': begins(['hang'], { ...lone, bootSeconds: '590', firmware: 'powers on' }),
  'network-rescue': begins(['address lost'], { ...lone, rescue: 'installed' }),
  'self-reset': begins(['hang'], { ...lone, timer: 'proved', bootSeconds: '360' }),
  rebooting: begins(['fsck'], { ...three, outlets: 'unmetered' }),
  'shut-down': begins(['shutdown'], three),
  'peers-see-it': begins(['address lost'], { nodes: '5', upsd: 'outside', ...hasNoTimer }),
  'peers-unknown': begins(['hang'], { nodes: '2', ha: 'yes', qdevice: 'node', ...hasNoTimer }),
  'ha-transition': begins(['hang'], { ...three, ha: 'yes', watchdog: 'guest' }),
  'quorum-cost': begins(['address lost'], { nodes: '2', qdevice: 'none' }),
  'split-brain-risk': begins(['partition', 'hang'], three),
  'storage-hold': begins(['ceph fails', 'hang'], hasNoTimer),
  'task-running': begins(['backup', 'hang'], lone),
  'cycle-in-flight': begins(['hang', 'hang'], { nodes: '5', router: 'outside', ...hasNoTimer }),
  'cycle-limit': begins(['board fails', 'hang'], { firmware: 'powers on' }),
  'protected-outlet': never,
  unmapped: begins(['hang'], { outlets: 'none' }),
  'mapping-suspect': begins(['hang'], { mapping: 'swapped', outlets: 'unmetered' }, strikesLastNode),
  'outlet-name-mismatch': begins(['hang'], { mapping: 'swapped, named', timer: 'none' }, strikesLastNode),
  'outlet-missing': begins(['hang'], { mapping: 'counted from 1, named' }, strikesLastNode),
  'identity-mismatch': begins(['strip replaced', 'hang'], { timer: 'none' }),
  'runs-here': begins(['address lost'], { ...lone, watchdog: 'guest', hub: 'none' }, strikesOwnNode),
  'may-run-here': begins(['address lost'], { ...lone, watchdog: 'pod' }, strikesOwnNode),
  'switched-off-by-operator': begins(['hang', 'switch off'], { outlets: 'unmetered' }, followsWithin(1.3)),
  maintenance: begins(['maintenance', 'hang'], { ...hasNoTimer, upsd: 'outside' }),
  updating: begins(['boot hangs', 'update'], three),
  'ups-on-battery': begins(['blackout', 'hang'], { ...three, upses: 'one', upsd: 'outside' }, lasts(7)),
  'ups-unknown': begins(['upsd silent', 'hang'], hasNoTimer, lasts(12)),
  paused: begins(['pause', 'hang'], { ...hasNoTimer, upsd: 'outside' }),
  'order-stale': never,
  'dry-run': begins(['database is damaged', 'hang'], { ...hasNoTimer, upsd: 'outside' }),
  'power-device-unreachable': begins(['strip offline', 'hang']),
  'store-unavailable': begins(['disk is full', 'hang'], hasNoTimer),
  'evidence-missing': begins(['packet loss', 'hang']),
  wedged: begins(['wedge'], { onWedged: 'alert' }),
  'not-leader': begins(['etcd fails', 'hang'], { watchdog: 'pair' }),
  'former-leader': never,
  'seen-elsewhere': begins(['route fails'], { ...lone, watchdog: 'pair' }),
  alone: begins(['hang'], { ...three, watchdog: 'pair' }, strikesOwnNode),
}

const ALL_HOLDS =
  'holds.concat(listActiveHolds(state, SWITCH_PURPOSE_BY_REQUEST_PURPOSE[purpose], { host: host.name }, now))'

/** Each mutant drops every hold with the code of its guard, whichever check or rule has produced it. */
const GUARD_MUTANTS = Object.entries(GUARD_FILTERS).map(
  ([name, mayMatter]): SiteMutant => ({
    name,
    edits: edit('guards/evaluate.ts', ALL_HOLDS, `${ALL_HOLDS}.filter(({ code }) => code !== '${name}')`),
    mayMatter,
  }),
)

/** Takes the edits from the mutant of that name in the simulation of the plan. */
function borrow(name: string, mayMatter: Filter): SiteMutant {
  const edits = POWER_MUTANTS.find((mutant) => mutant.name === name)?.edits
  if (edits === undefined) throw new Error(`POWER_MUTANTS has no mutant "${name}".`)
  return { name, edits, mayMatter }
}

/** Makes a new process ignore something that the one before it has stored. */
const forget = (statement: string) =>
  edit('../store/entities.ts', '    const key = String(row.key)\n', `    const key = String(row.key)\n${statement}\n`)

const onBattery = (wanted: Partial<Traits>, also: Filter = hasPeers) =>
  begins(
    ['blackout'],
    { upses: 'one', upsd: 'outside', battery: 'large', ...wanted },
    all(lasts(17), isUndisturbed, also),
  )

const PLAN_MUTANTS: readonly SiteMutant[] = [
  {
    name: 'HA is not disarmed',
    edits: edit('ups/hosts/shutdown.ts', 'releaseHaWatchdogs(editor, host.cluster)', "'quiet'"),
    mayMatter: onBattery({ ha: 'yes', nodes: '3' }),
  },
  borrow('HA is never armed again', onBattery({ ha: 'yes', version: '9.2' })),
  borrow('the flags of Ceph stay set', onBattery({}, hasCeph)),
  {
    name: 'guests are not started again',
    edits: edit('ups/guests/start.ts', '  let areAllDone = true\n', '  let areAllDone = true\n  return true\n'),
    mayMatter: onBattery({ firmware: 'powers on' }),
  },
  borrow('the watchdog’s own host shuts down with its stage', onBattery({ watchdog: 'guest', upsSetUp: 'later' })),
  borrow('the plan stops the guest that it runs in', onBattery({ watchdog: 'guest' })),
  borrow('guests on other nodes lose their storage', onBattery({ nodes: '3' }, hasCeph)),
  {
    name: 'a restart loses the stored plan',
    edits: forget("if (collection === 'powerOutages') continue"),
    mayMatter: onBattery({ watchdog: 'guest', ha: 'yes', primary: 'upsmon' }, all(hasPeers, lasts(25))),
  },
  {
    name: 'a restart loses the stored shutdown of a node',
    edits: forget(
      "if (collection === 'hosts') row.value = JSON.stringify({ ...JSON.parse(row.value), stop: undefined })",
    ),
    mayMatter: begins(['shutdown', 'restart'], { ...lone, outlets: 'unmetered' }, (story) => !followsWithin(2)(story)),
  },
]

export const SITE_MUTANTS: readonly SiteMutant[] = [...GUARD_MUTANTS, ...PLAN_MUTANTS]
