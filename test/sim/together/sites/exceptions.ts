import { type Finding, is } from './findings.ts'

type Exception = {
  /** The warning that the owner was given beforehand, or the sentence of the manual that states the risk. */
  readonly source: string
  applies(finding: Finding, warnings: string): boolean
}

/** A finding is excused only if the owner was warned of exactly that risk, or if the manual at 36d511f4 states it. */
export const EXCEPTIONS: readonly Exception[] = [
  {
    source: 'getting-started.md: "Set each host\'s firmware to power on after AC loss."',
    applies: (finding) =>
      is(finding, 'not restored', 'firmware stays off', 'no way to tell') &&
      (finding.subject.startsWith('pve') || is(finding, 'not restored', 'no quorum')),
  },
  {
    source:
      'power-management-setup.md: "The watchdog\'s machine shuts down last, and its firmware restarts it only if its power was really cut."',
    applies: (finding) =>
      is(finding, 'not restored', 'own node off', 'low battery without a primary') ||
      is(finding, 'not restored', 'own node off', 'own node shut down by its owner'),
  },
  {
    source:
      '"Not protected yet": "If mains power returns after pve1 has shut down with the watchdog, … everything stays off."',
    applies: (finding, warnings) =>
      is(finding, 'not restored', 'own node off') &&
      /has shut down with the watchdog.*everything stays off/.test(warnings),
  },
  {
    source:
      'power-management-setup.md: Proxmox starts a watchdog in a guest "only once the firmware has started enough nodes for quorum".',
    applies: (finding) =>
      is(finding, 'not restored', 'own guest cannot start') && !is(finding, 'not restored', 'own node off'),
  },
  {
    source: 'install.md: "The container goes down with its node".',
    applies: (finding) => is(finding, 'not restored', 'own node hung'),
  },
  {
    source: '"Not protected yet": "If pve1 hangs, it cannot be power-cycled, because …".',
    applies: (finding, warnings) =>
      is(finding, 'not recovered') && new RegExp(`If .*${finding.subject}.* hangs, it cannot`).test(warnings),
  },
  {
    source: 'codes.md: the guard `storage-hold` blocks a power cycle while "Ceph is unhealthy".',
    applies: (finding) => is(finding, 'not recovered', 'Ceph error'),
  },
  {
    source: 'codes.md: the guard `peers-unknown` blocks a power cycle while "no other node can confirm its state".',
    applies: (finding) => is(finding, 'not recovered', 'no quorum', 'other node in doubt'),
  },
  {
    source: 'codes.md: the guard `updating` blocks a power cycle while "the host is being updated".',
    applies: (finding, warnings) =>
      is(finding, 'not recovered') && new RegExp(`update has stopped.*\\n.*: ${finding.subject} `).test(warnings),
  },
  {
    source: 'The message "The watchdog will leave … off", after a clean stop that may have been a reboot.',
    applies: (finding, warnings) =>
      is(finding, 'not recovered') && warnings.includes(`The watchdog will leave ${finding.subject} off`),
  },
  {
    source: 'state.md: after a damaged database, "no other power operation starts until you have checked the hosts".',
    applies: (finding) =>
      is(finding, 'not recovered', 'damaged database') || is(finding, 'not restored', 'damaged database'),
  },
  {
    source:
      'The alert WatchdogDryRunForced says that the state was lost, which records maintenance and which guests ran.',
    applies: (finding) =>
      is(finding, 'called critical', 'damaged database') ||
      is(finding, 'consequence not named', 'damaged database') ||
      (is(finding, 'not reported', 'damaged database') && finding.sentence.includes('without "start at boot"')),
  },
  {
    source: 'The message "Storage … is not active", which names the guests that need it.',
    applies: (finding, warnings) =>
      is(finding, 'not reported', 'storage down') && new RegExp(`needs? it: .*${finding.subject} `).test(warnings),
  },
  {
    source:
      'The message "… is down" or "… has not come back", which is still open when the node hangs in its next boot.',
    applies: (finding, warnings) =>
      is(finding, 'not reported', 'started by hand') &&
      new RegExp(`${finding.subject} (?:is down|has not come back)(?!.*${finding.subject} is back)`, 's').test(
        warnings,
      ),
  },
  {
    source:
      'The message "… was shut down and will be left off": without a meter, a boot that hangs early gives no sign.',
    applies: (finding, warnings) =>
      is(finding, 'not reported', 'started by hand', 'no meter') &&
      warnings.includes(`${finding.subject} was shut down`),
  },
  {
    source: 'The message "Mains power is back", which notifies and says that the node is not responding.',
    applies: (finding, warnings) =>
      is(finding, 'not reported', 'power failure', 'no meter') &&
      warnings.includes(`${finding.subject} is not responding`),
  },
  {
    source: 'The alert UpsBudgetTooSmall: "The battery of UPS … would not last through a shutdown".',
    applies: (finding, warnings) => is(finding, 'lost power on battery') && /would not last/.test(warnings),
  },
]
