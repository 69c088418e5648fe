import { formatOutletSubject } from '../../power/arbiter.ts'
import type { PowerOperation } from '../../state/features/power.ts'
import { listOperations } from '../../state/rows.ts'
import { type AlertContext, targetDisplayName } from './condition.ts'
import { firstClause, type Notice, notice, type OwnAlert } from './declaration.ts'
import { hasCommittedPowerOff, isFullPowerCycle } from './operation-progress.ts'

export const HOST_NOTICES = {
  ProxmoxHostShutDown: notice({
    severity: 'warning',
    about: 'host',
    means: 'A host was shut down cleanly, and the watchdog will leave it off.',
    events: ['host-shut-down'],
    summary: firstClause,
  }),
  ProxmoxCutAnnounced: notice({
    severity: 'warning',
    about: 'host',
    means:
      'A host has not come back from a reboot that it announced, and will be power-cycled in about three minutes. This notice is dropped in quiet hours, and after the cut.',
    events: ['cut-announced'],
    summary: (host) => `${host} is about to be power-cycled`,
  }),
  ProxmoxSwitchedOff: notice({
    severity: 'warning',
    about: 'target',
    means: 'A host or outlet is being turned off on request.',
    find: findPowerOffs,
    summary: (target) => `${targetDisplayName(target)} is being switched off on request`,
  }),
  ProxmoxSwitchedOn: notice({
    severity: 'info',
    about: 'target',
    means: 'A host or outlet was turned on, either on request or because a request or power operation ended.',
    events: ['switched-on', 'cycle-done'],
    refine({ previousState }, { code, operation: id, sentence }) {
      const operation = id === undefined ? undefined : previousState.operations[id]
      // ProxmoxPowerCycle reports a full cycle.
      if (operation !== undefined && isFullPowerCycle(operation)) return undefined
      return code === 'switched-on' && operation !== undefined
        ? { message: `${sentence} Reason: ${operation.reason}.` }
        : {}
    },
    summary: (target) => `${targetDisplayName(target)} has been switched on`,
  }),
  ProxmoxPowerCycleCutShort: notice({
    severity: 'warning',
    about: 'target',
    means: 'A power operation was aborted, and any outlets that it turned off are being turned back on.',
    events: ['cycle-cut-short'],
    refine({ state }, { host = '', guards }) {
      // A timer that cannot be armed is tried again and again, which ProxmoxRecoveryHeld reports.
      const isRetry = guards?.includes('may-run-here') === true && state.liveHosts[host]?.abandoned !== undefined
      return isRetry ? undefined : {}
    },
    summary: (target) => `The power operation on ${targetDisplayName(target)} was aborted`,
  }),
  ProxmoxPowerCycleFallback: notice({
    severity: 'warning',
    about: 'target',
    means: 'A power device failed, so the host’s fallback power device is being used instead.',
    events: ['cycle-fallback'],
    summary: (target) => `A fallback power device is being used for ${targetDisplayName(target)}`,
  }),
  ProxmoxBootGateTimedOut: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    means: 'A node’s boot gate gave up, so the node started its guests before their storage was ready.',
    events: ['boot-gate-timed-out'],
    summary: (host) => `${host} started its guests before their storage was ready`,
  }),
  ProxmoxHardwareTimerLost: notice({
    severity: 'warning',
    about: 'host',
    means: 'A node has gone back from its hardware timer to softdog, so it no longer resets itself if it hangs.',
    events: ['timer-lost'],
    summary: (host) => `${host} no longer resets itself if it hangs`,
  }),
  ProxmoxServiceStarted: notice({
    severity: 'info',
    about: 'host',
    means: 'A Proxmox service had failed, and the watchdog or the node package started it.',
    events: ['service-started'],
    summary: (host) => `A failed service on ${host} was started again`,
  }),
  ProxmoxNetworkRescued: notice({
    severity: 'warning',
    about: 'host',
    means: 'A network bridge on a node lost its address, and the node restored it.',
    events: ['network-rescued'],
    summary: (host) => `${host} lost a network address and restored it`,
  }),
  ProxmoxNetworkRescueFailed: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    means: 'A network bridge on a node lost its address, and the node could not restore it.',
    events: ['network-rescue-failed'],
    summary: (host) => `${host} lost a network address and could not restore it`,
  }),
  ProxmoxNetworkCardReset: notice({
    severity: 'warning',
    about: 'host',
    means: 'A node’s network card hung, and is working again after a reset.',
    events: ['network-card-reset'],
    summary: (host) => `${host} reset a hung network card`,
  }),
  ProxmoxNetworkCardResetFailed: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    means: 'A node’s network card hung, and either a reset did not help or the reset limit was reached.',
    events: ['network-card-reset-failed'],
    summary: (host) => `${host} could not recover a hung network card`,
  }),
  ProxmoxBreadcrumbHonoured: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'target',
    means: 'The watchdog lost its saved state after turning an outlet off, and is turning that outlet back on.',
    events: ['breadcrumb-honoured'],
    summary: (target) => `${targetDisplayName(target)} is being turned back on after the watchdog lost its saved state`,
  }),
  ProxmoxGuestReset: notice({
    severity: 'warning',
    about: 'guest',
    means:
      'A VM’s watchdog timer expired, or a hung VM is being reset by `guests.recover`. It is critical from the VM’s third failure within a day, and `info` when the VM is back.',
    events: [
      'guest-watchdog-expired',
      'guest-reset-probable',
      'guest-recovering',
      'guest-recovery-failed',
      'guest-reset-helped',
    ],
    refine(_context, { code, facts }) {
      // An order gets a reply, and the alert about the hang says how it ends.
      if (facts?.isOrdered) return undefined
      if (code === 'guest-reset-helped') return { severity: 'info' }
      return facts?.isRepeated ? { severity: 'critical' } : {}
    },
    summary: firstClause,
  }),
} satisfies Record<string, OwnAlert>

function findPowerOffs({ state, previousState }: AlertContext): Notice[] {
  return listOperations(state.operations).flatMap((operation) => {
    if (!isCommittedPowerOff(operation) || isCommittedPowerOff(previousState.operations[operation.id])) return []
    const requester = state.requests[operation.request.id]?.by ?? operation.purpose
    const message = `${formatOutletSubject(operation)} being turned off at the request of ${requester}: ${operation.reason}.`
    return [{ subject: operation.target, message }]
  })
}

function isCommittedPowerOff(operation: PowerOperation | undefined): boolean {
  return operation !== undefined && operation.kind === 'off' && hasCommittedPowerOff(operation)
}
