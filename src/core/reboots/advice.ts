import type { RebootCause, RebootVerdict } from './types.ts'

/** Short advice for each reboot cause. docs/reboots.md describes each cause in detail under the same name. */
const ADVICE: Readonly<Record<RebootCause, string>> = {
  'quorum-loss-fence':
    'Check the corosync links and quorum votes. A second link or a QDevice helps the cluster keep quorum after a failure.',
  'ha-client-expired':
    'Find out why pve-ha-lrm or pve-ha-crm stalled for a minute. Possible causes are high load, hung storage or a problem with pmxcfs.',
  'ha-client-died':
    'Find out why the HA daemon exited: check the preceding journal lines for an OOM kill or an interrupted update.',
  'watchdog-daemon-stopped':
    'Never stop or restart watchdog-mux while HA is active. Stop the HA services on the node first, or disarm HA.',
  'watchdog-daemon-crashed':
    'Find out whether watchdog-mux was killed by the OOM killer or by a user. The node resets if it stops feeding the timer.',
  'watchdog-reset':
    'Check netconsole and the last minute of the journal to see why the node’s watchdog timer expired. Common causes are high load and hung storage.',
  'host-stall': 'Check the node’s disks, cables, disk controller and memory, then its load.',
  'network-card-hang':
    'Turn off the network card’s offloads: `ethtool -K PORT tso off gso off gro off`. With `nodes.networkCards`, the node keeps them off and can reset a hung card.',
  'hardware-error':
    'Undo any overclocking, update firmware and microcode, then test memory, CPU and power supply. A machine check decoder can name the faulty part.',
  panic: 'Save the full panic message. Try another kernel, and test the memory.',
  'power-loss': 'Check the outlet, the cable, the power supply and the UPS.',
  'hard-reset': 'Find out who had access to the machine, and check the management controller’s event log.',
  'own-cycle': 'Find out why it stopped responding: `events --host` shows what happened before the power cycle.',
  'timer-test': 'No action is needed. `updates history` has the result of the test.',
  'clean-reboot': 'No action is needed if this was intentional.',
  'clean-shutdown': 'No action is needed if this was intentional.',
  update: 'No action is needed. The node is running the new kernel.',
  'abrupt-undetermined':
    'To catch the cause next time, set up netconsole and pstore, and monitor the node’s outlet and UPS.',
  'cannot-tell': 'To catch the cause next time, keep a persistent journal, grant Sys.Syslog, and set up netconsole.',
}

/**
 * Returns the advice for a reboot (`text`) and the cause that the advice applies to (`about`). If the network card hung
 * before the reboot, the advice is about the card. However, a panic or a hardware error takes precedence over a hung
 * card.
 */
export function getRebootAdvice({ cause, before, plannedAs }: Pick<RebootVerdict, 'cause' | 'before' | 'plannedAs'>) {
  const addressedCause =
    before === 'network-card-hang' && cause !== 'panic' && cause !== 'hardware-error' ? before : cause
  const isPlanned = addressedCause === 'own-cycle' && plannedAs !== undefined
  return { about: addressedCause, text: ADVICE[isPlanned ? 'clean-reboot' : addressedCause] }
}

/** The evidence that would confirm each cause, for cases where several causes leave the same logs. */
export const CONFIRMING_EVIDENCE: Readonly<Partial<Record<RebootCause, string>>> = {
  'power-loss': 'outlet or UPS history, or other machines that failed at the same time',
  panic: 'netconsole, pstore, or a kernel dump',
  'hard-reset': 'the management controller’s event log',
  'watchdog-reset': '`softdog: Initiating system reboot` in netconsole, or a loss of quorum while HA was active',
  'host-stall': 'blocked tasks, lockups or I/O errors in netconsole',
}
