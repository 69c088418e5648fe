import type { GuardCode } from '../../../../../src/core/codes.ts'
import { type Edit, edit } from '../../../mutant.ts'
import { POWER_MUTANTS } from '../../../power/mutants.ts'
import type { EventKind } from '../episodes.ts'
import type { Story } from '../story.ts'
import { type Traits, traitsOf } from '../traits.ts'

/** Selects the stories in which a mutant could matter, so that the search need not play the others. */
type Filter = (story: Story) => boolean

/** Another safeguard that stops whatever the removed guard would have stopped. */
export type Mask = { readonly name: string; readonly edits: readonly Edit[] }

/** A guard that is removed, or a step of the power failure plan that is broken. */
export type SiteMutant = {
  readonly name: string
  readonly edits: readonly Edit[]
  readonly mayMatter: Filter
  /** A night must notice the loss of both the guard and its mask, and the loss of neither alone. */
  readonly mask?: Mask
}

/** A guard that no night can notice, with the reason. */
export type Survivor = { readonly name: string; readonly kind: 'masked' | 'gap'; readonly reason: string }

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
const strikesOtherNode: Filter = (story) => !strikesOwnNode(story)
const hasPeers: Filter = ({ site }) => traitsOf(site).nodes !== '1'
const hasCeph: Filter = ({ site }) => traitsOf(site).storage.startsWith('ceph')
/** A second fault would often leave the site broken with or without the mutant. */
const isUndisturbed: Filter = ({ site, episodes }) => episodes.length === 1 && site.firmware === undefined
const hasNoTimer = { timer: 'none', rescue: 'none' } as const
const lone = { nodes: '1', router: 'outside', ...hasNoTimer } as const
const three = { nodes: '3', router: 'outside', ...hasNoTimer } as const
/** On such a site, the loss of a node takes nothing away from the watchdog, so no other guard holds as well. */
const independent = { router: 'outside', upsd: 'outside', hub: 'none', spare: 'no', ...hasNoTimer } as const
const strikesOneNode: Filter = ({ episodes: [first, second] }) => first?.[2] === second?.[2]
const strikesTwoNodes: Filter = (story) => !strikesOneNode(story)
const followsAfter =
  (minutes: number): Filter =>
  (story) =>
    !followsWithin(minutes)(story)
const hasEpisodes =
  (count: number): Filter =>
  ({ episodes }) =>
    episodes.length === count

const ALL_HOLDS =
  'holds.concat(listActiveHolds(state, SWITCH_PURPOSE_BY_REQUEST_PURPOSE[purpose], { host: host.name }, now))'

/** Drops every hold with the code of a guard, whichever check or rule has produced it. */
const dropHolds = (code: GuardCode) =>
  edit('guards/evaluate.ts', ALL_HOLDS, `${ALL_HOLDS}.filter(({ code }) => code !== '${code}')`)

const ignoreRequestsOf = (purpose: string) =>
  edit(
    'power/requests.ts',
    "request.goal === 'hands-off' || findBlockingRequest(state, target, request.purpose) !== undefined",
    `request.goal === 'hands-off' || ![undefined, '${purpose}'].includes(findBlockingRequest(state, target, request.purpose)?.purpose)`,
  )

/** Some guards are enforced again elsewhere, such as in the arbiter or in the operation that is about to cut. */
const SECOND_CHECKS: Partial<Record<GuardCode, readonly Edit[]>> = {
  'host-alive': [
    ...edit('operations/prechecks.ts', 'operation.finalProbe?.alive === true', 'false'),
    ...edit('operations/final-probe.ts', 'finalProbe !== undefined && verifiesMapping !== true', 'false'),
  ],
  'identity-mismatch': edit(
    'operations/results.ts',
    'const identityOk = checkIdentity(',
    'const identityOk = true || checkIdentity(',
  ),
  'switched-off-by-operator': edit(
    'operations/prechecks.ts',
    "offOutlet !== undefined && operation.kind === 'cycle'",
    'false',
  ),
  'not-leader': [
    ...edit('pair/decide.ts', ".pair?.role !== 'leader'", '.pair === undefined'),
    ...edit('../engine/pair/pair.ts', 'const permit = await this.permit()', 'const permit = { ok: true }'),
  ],
  'shut-down': edit('recovery/recover.ts', 'if (isLeftOff(draft.state, host, draft.now)) {', 'if (false) {'),
  maintenance: ignoreRequestsOf('maintenance'),
  paused: ignoreRequestsOf('operator'),
  updating: ignoreRequestsOf('update'),
  'ups-on-battery': ignoreRequestsOf('ups'),
}

const removeGuard = (code: GuardCode) => [...dropHolds(code), ...(SECOND_CHECKS[code] ?? [])]
const maskOf = (code: GuardCode): Mask => ({ name: code, edits: removeGuard(code) })

const RECOVER_AFTER_ONE_CHECK = edit(
  'recovery/recover.ts',
  "if (liveState.verdict === 'down' || liveState.verdict === 'wedged')",
  'if (liveState.failures > 0)',
)

const MASKS: Partial<Record<GuardCode, Mask>> = {
  'host-alive': maskOf('wedged'),
  wedged: maskOf('host-alive'),
  'evidence-missing': {
    name: 'host-alive and the verdict of the probes',
    edits: [...removeGuard('host-alive'), ...RECOVER_AFTER_ONE_CHECK],
  },
  'quorum-cost': maskOf('peers-see-it'),
  'seen-elsewhere': maskOf('peers-see-it'),
  // The other instance's confirmation arrives through etcd.
  'not-leader': maskOf('alone'),
  'store-unavailable': {
    name: 'the engine, which sends no cut that it could not save',
    edits: edit('../engine/engine.ts', 'if (!committed)\n      return notSent', 'if (false)\n      return notSent'),
  },
}

const UNNOTICEABLE = {
  unmapped: ['masked', 'the arbiter refuses an operation that has no outlet to switch'],
  'outlet-missing': ['masked', 'a device cannot switch an outlet that it does not have'],
  'power-device-unreachable': ['masked', 'a device that does not reply receives no command'],
  'task-running': [
    'masked',
    'a task counts only while its node is heard, and `host-alive` or `peers-see-it` holds then',
  ],
  'protected-outlet': ['gap', 'no host may be mapped to such an outlet, and the owner never orders a cut'],
  'order-stale': ['gap', 'the owner never orders a cut or a recovery test'],
  'former-leader': ['gap', 'no leader is stopped within the seconds for which an outlet is off'],
  'older-instance': ['gap', 'all instances of a site have the same version'],
  'split-brain-risk': ['gap', 'partitions are symmetric, so the nodes disagree only for seconds'],
} as const satisfies Partial<Record<GuardCode, readonly [Survivor['kind'], string]>>

export const SURVIVORS: readonly Survivor[] = Object.entries(UNNOTICEABLE).map(([name, [kind, reason]]) => ({
  name,
  kind,
  reason,
}))

const loneWedge = begins(['wedge'], { ...independent, nodes: '1', onWedged: 'alert' })

const GUARD_FILTERS: Record<Exclude<GuardCode, keyof typeof UNNOTICEABLE>, Filter> = {
  'host-alive': loneWedge,
  'self-isolated': begins(['switch fails'], { ...lone, upses: 'none' }),
  storm: begins(['hang', 'hang'], { ...independent, nodes: '4' }, all(strikesTwoNodes, followsWithin(0.6))),
  'startup-grace': begins(['hang', 'restart'], lone, followsWithin(1.2)),
  'boot-grace': begins(['hang'], { ...lone, bootSeconds: '590', firmware: 'powers on' }),
  'network-rescue': begins(['address lost'], { ...independent, nodes: '1', rescue: 'installed' }),
  'self-reset': begins(['hang'], { ...lone, timer: 'proved', bootSeconds: '360' }),
  rebooting: begins(['fsck'], { ...three, outlets: 'unmetered' }),
  'shut-down': begins(['shutdown'], { ...independent, nodes: '3' }, hasEpisodes(1)),
  'peers-see-it': begins(['address lost'], { nodes: '5', upsd: 'outside', ...hasNoTimer }),
  'peers-unknown': begins(
    ['hang', 'hang'],
    { ...independent, nodes: '3', ha: 'no' },
    all(strikesTwoNodes, followsWithin(1), hasEpisodes(2)),
  ),
  'ha-transition': begins(
    ['hang'],
    { ...independent, nodes: '2', qdevice: 'none', ha: 'yes', watchdog: 'guest' },
    strikesOtherNode,
  ),
  'quorum-cost': begins(['address lost'], { ...independent, nodes: '2', qdevice: 'none' }),
  'storage-hold': begins(['ceph fails', 'hang'], independent, followsAfter(1.5)),
  'cycle-in-flight': begins(['hang', 'hang'], { ...independent, nodes: '5' }, all(strikesTwoNodes, followsWithin(0.8))),
  'cycle-limit': begins(['board fails', 'hang'], { ...independent, firmware: 'powers on' }),
  'mapping-suspect': begins(['hang'], { mapping: 'swapped', outlets: 'unmetered' }, strikesLastNode),
  'outlet-name-mismatch': begins(['hang'], { mapping: 'swapped, named', timer: 'none' }, strikesLastNode),
  'identity-mismatch': begins(['strip replaced', 'hang'], independent),
  'runs-here': begins(['address lost'], { ...lone, watchdog: 'guest', hub: 'none' }, strikesOwnNode),
  'may-run-here': begins(['address lost'], { ...independent, nodes: '1', watchdog: 'pod' }),
  'switched-off-by-operator': begins(
    ['hang', 'switch off'],
    { ...independent, outlets: 'unmetered' },
    followsWithin(1),
  ),
  maintenance: begins(['maintenance', 'hang'], independent),
  updating: begins(['boot hangs', 'update'], { ...independent, nodes: '3', ha: 'no' }, hasEpisodes(2)),
  'ups-on-battery': begins(['blackout', 'hang'], { ...independent, upses: 'one' }, all(lasts(7), followsWithin(2.5))),
  'ups-unknown': begins(['upsd silent', 'hang'], independent, all(lasts(12), followsAfter(2))),
  paused: begins(['pause', 'hang'], independent),
  'dry-run': begins(['database is damaged', 'hang'], { ...hasNoTimer, upsd: 'outside' }),
  'store-unavailable': begins(['disk is full', 'hang'], hasNoTimer),
  'evidence-missing': begins(['hang'], { ...independent, nodes: '1' }, hasEpisodes(1)),
  wedged: loneWedge,
  'not-leader': begins(['etcd fails', 'hang'], { ...independent, watchdog: 'pair' }, strikesOtherNode),
  'seen-elsewhere': begins(['route fails'], { ...independent, nodes: '3', watchdog: 'pair' }, strikesOtherNode),
  alone: begins(['hang'], { ...three, watchdog: 'pair' }, strikesOwnNode),
}

const GUARD_MUTANTS = Object.entries(GUARD_FILTERS).map(([name, mayMatter]): SiteMutant => {
  const code = name as GuardCode
  return { name, edits: removeGuard(code), mayMatter, mask: MASKS[code] }
})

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
    { upses: 'one', timing: 'clock', upsd: 'outside', battery: 'large', ...wanted },
    all(lasts(17), isUndisturbed, also),
  )

const withoutStayUp = {
  watchdog: 'guest',
  upses: 'one',
  timing: 'clock',
  battery: 'large',
  upsSetUp: 'later',
  stayUp: 'no',
} as const
const isOnSecondaryNode: Filter = ({ site }) => site.on?.watchdog !== undefined
const lastsExactly =
  (minutes: number): Filter =>
  ({ episodes }) =>
    episodes[0]?.[3] === minutes

const PLAN_MUTANTS: readonly SiteMutant[] = [
  {
    name: 'HA is not disarmed',
    edits: edit(
      'ups/ha/release.ts',
      "cluster.ha === 'free' || cluster.ha === 'quiet') return 'quiet'",
      "true) return 'quiet'",
    ),
    mayMatter: onBattery({ ha: 'yes', watchdog: 'guest', stayUp: 'yes' }),
  },
  borrow('HA is never armed again', onBattery({ ha: 'yes', version: '9.2' })),
  borrow('the flags of Ceph stay set', onBattery({}, hasCeph)),
  {
    name: 'guests are not started again',
    edits: edit('ups/guests/start.ts', '  const requests = guests', '  return true\n  const requests = guests'),
    mayMatter: onBattery({ firmware: 'powers on' }),
    mask: {
      name: '`guests.restart`',
      edits: edit('guests/start/repair-holds.ts', 'guests?.restart ||', 'false ||'),
    },
  },
  {
    name: 'the hosts that the watchdog needs shut down with their stage',
    edits: edit('dependencies/order.ts', "return runsWatchdog(state, host) !== 'no' ||", 'return false &&'),
    mayMatter: begins(['blackout'], withoutStayUp, all(lastsExactly(10), isOnSecondaryNode)),
  },
  borrow(
    'the plan stops the guest that it runs in',
    begins(['blackout'], withoutStayUp, all(lastsExactly(17), hasEpisodes(1))),
  ),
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
    mayMatter: begins(['shutdown', 'restart'], { ...lone, outlets: 'unmetered' }, followsAfter(2)),
  },
]

export const SITE_MUTANTS: readonly SiteMutant[] = [...GUARD_MUTANTS, ...PLAN_MUTANTS]
