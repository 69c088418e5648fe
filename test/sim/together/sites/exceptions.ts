import { type Finding, is, RULES } from './findings.ts'

/** Why a finding is no fault of the watchdog. It needs exactly one of these sources. */
type Source =
  /** The page and the words in which the manual states the limit. A test checks that they are still there. */
  | { readonly manual: readonly [page: string, words: string] }
  /** A warning about the subject of the finding, which the owner has read before the night began. */
  | { warning(finding: Finding): RegExp }

export type Exception = Source & {
  readonly name: string
  /** Why nothing that the watchdog can observe would have told it. Without this, no wrong cut or start is excused. */
  readonly unobservable?: string
  applies(finding: Finding): boolean
}

export const EXCEPTIONS: readonly Exception[] = [
  {
    name: 'the firmware stays off after a loss of power',
    manual: ['getting-started.md', "Set each host's firmware to power on after AC loss"],
    applies: (finding) =>
      is(finding, 'not restored', 'firmware stays off', 'no way to tell') &&
      !is(finding, 'not restored', 'router stopped on a running node') &&
      (finding.subject.startsWith('pve') || is(finding, 'not restored', 'no quorum')),
  },
  {
    name: 'nothing cut the power of the watchdog’s node after a low battery',
    manual: ['power-failure-layouts.md', 'its firmware restarts it only if its power was really cut'],
    applies: (finding) => is(finding, 'not restored', 'own node off', 'low battery without a primary'),
  },
  {
    name: 'upsd fell silent on battery, so the watchdog’s node could not stay up',
    manual: ['power-failure-layouts.md', 'Nothing else shows that mains has returned, so the site then stays off'],
    applies: (finding) => is(finding, 'not restored', 'own node off', 'upsd silent on battery'),
  },
  {
    name: 'the plan shut the watchdog’s node down, as the owner had been warned',
    warning: ({ ownNode }) =>
      new RegExp(
        `after ${ownNode} has shut down with the watchdog.*everything stays off|may stop with one of the hosts|if it runs low first.*after ${ownNode} has shut down`,
      ),
    applies: (finding) => is(finding, 'not restored', 'own node off', 'own node shut down on battery'),
  },
  {
    name: 'only the router’s guest could carry a packet to its own node, as the owner had been warned',
    warning: () => /While that guest is down, it cannot wake a host there/,
    applies: (finding) => is(finding, 'not restored', 'several subnets', 'router down', 'no outlets'),
  },
  {
    name: 'the watchdog’s guest has no quorum to start',
    manual: ['install.md', 'On a cluster node, the container cannot start without quorum.'],
    applies: (finding) => is(finding, 'not restored', 'own guest without quorum'),
  },
  {
    name: 'the watchdog’s node has failed, or its owner has shut it down',
    manual: ['install.md', 'The container goes down with its node'],
    applies: (finding) =>
      is(finding, 'not restored', 'own node failed') || is(finding, 'not restored', 'own node shut down by its owner'),
  },
  {
    name: 'the node was listed as unprotected',
    warning: ({ subject }) => new RegExp(`If [^.]*\\b${subject}\\b[^.]* hangs, it cannot`),
    applies: (finding) => is(finding, 'not recovered'),
  },
  {
    name: 'the first cut of an outlet that was listed as not verified',
    unobservable: 'Until meters have shown a reboot, only a cut shows where a cable goes.',
    warning: ({ subject }) => new RegExp(`The outlets? of [^.]*\\b(?:${subject}|more)\\b[^.]* not been verified`),
    applies: (finding) =>
      finding.circumstances.includes('cables swapped') &&
      MISMAPPED.includes(finding.kind) &&
      // Once the meters have shown the swap, the node must be left alone, and nothing else is excused.
      (finding.kind === 'not recovered' || !finding.circumstances.includes('meters showed the swap')) &&
      !is(finding, 'cut while healthy', 'mistaken for a node that was shut down'),
  },
  {
    name: 'the battery was reported as too small',
    warning: ({ ups }) => new RegExp(`The battery of UPS ${ups} would not last`),
    applies: (finding) => is(finding, 'lost power on battery'),
  },
  {
    name: 'Ceph had failed before the node',
    manual: ['codes.md', 'Ceph is unhealthy and the host may run or use it'],
    applies: (finding) => is(finding, 'not recovered', 'Ceph error'),
  },
  {
    name: 'another node has failed too, and the rest have no quorum',
    manual: ['codes.md', 'no other node can currently confirm its state'],
    applies: (finding) => is(finding, 'not recovered', 'no quorum', 'other node failed'),
  },
  {
    name: 'the node hung in the reboot of an update',
    manual: ['rolling-updates.md', 'After `rebootDeadline` the run stops and alerts you.'],
    applies: (finding) => is(finding, 'not recovered', 'rebooted by an update'),
  },
  {
    name: 'upsd went down on battery, so nothing showed that the mains were back',
    manual: [
      'runbook.md',
      'If the UPS was last seen on battery, recovery waits until the battery is assumed to be empty.',
    ],
    applies: (finding) => is(finding, 'not recovered', 'upsd lost on battery'),
  },
  {
    name: 'the owner restarted a failed node, which had not replied yet',
    unobservable: 'The owner resets it between two readings of its meter, and a boot is as silent as a hang.',
    manual: [
      'power-cycling-details.md',
      'A hung host that you restart can therefore be power-cycled before its first ping.',
    ],
    applies: (finding) =>
      is(finding, 'cut while booting', 'reset by hand') && !finding.circumstances.includes('meter knows this boot'),
  },
  {
    name: 'the path to a single node with the only reference target failed',
    unobservable:
      'Everything that could vouch for the node is behind the same path, and its meter shows a load as in a hang.',
    manual: ['dependencies.md', 'a broken path to it cannot be told from a hang, and the host is power-cycled'],
    applies: (finding) =>
      is(finding, 'cut while healthy', 'single node', 'router is a guest', 'only its power devices in reach') &&
      finding.circumstances.includes('nothing else to fall silent'),
  },
  {
    name: 'only its peers saw the node leave, so it may have been shut down',
    manual: ['power-cycling-details.md', 'so it is not power-cycled unless an update ordered the reboot'],
    applies: (finding) => is(finding, 'not recovered', 'only its peers saw it leave'),
  },
  {
    name: 'the last node fell silent while no watchdog ran, so it may have been shut down',
    manual: [
      'power-cycling-details.md',
      'The other nodes are off, and it fell silent while the watchdog was not running.',
    ],
    applies: (finding) => is(finding, 'not recovered', 'other nodes are off', 'went down unwatched'),
  },
  {
    name: 'a single node fell silent while the watchdog was stopped, so it may have been shut down',
    manual: ['power-cycling-details.md', 'It is a single node, and it fell silent after you had stopped the watchdog.'],
    applies: (finding) => is(finding, 'not recovered', 'single node', 'went down unwatched'),
  },
]

const MISMAPPED: readonly Finding['kind'][] = ['cut while healthy', 'fenced itself', 'not recovered', 'cycle promised']

export function findException(finding: Finding, warnings: readonly string[]): Exception | undefined {
  const isStated = (exception: Exception) =>
    'manual' in exception || warnings.some((warning) => exception.warning(finding).test(warning))
  const mayExcuse = ({ unobservable }: Exception) => RULES[finding.kind] !== 1 || unobservable !== undefined
  return EXCEPTIONS.find((exception) => exception.applies(finding) && isStated(exception) && mayExcuse(exception))
}
