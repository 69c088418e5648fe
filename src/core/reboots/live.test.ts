import { describe, expect, it } from 'vitest'
import { scanLiveJournal, showsCrash } from './live.ts'

const at = (who: string, text: string) => `Nov 20 18:58:44.164566 pve3 ${who}: ${text}`
const WARNED = at('watchdog-mux[134]', 'client (PID 144) watchdog is about to expire')
const LOST = at('pve-ha-lrm[144]', "lost lock 'ha_agent_pve3_lock - cfs lock update failed - Permission denied")
const ACTIVE = at('pve-ha-lrm[144]', 'watchdog active')

describe('the journal of a running node', () => {
  it('a fence countdown is detected, with the time that is left', () => {
    expect(scanLiveJournal('pve3', [LOST]).fence?.sentence).toBe(
      'pve3: HA has lost its lock. Unless it regains the lock, the node will reset itself in about a minute.',
    )
    expect(scanLiveJournal('pve3', [LOST, WARNED]).fence).toEqual({
      line: WARNED,
      sentence:
        'pve3: HA has not fed the node’s watchdog timer for 50 s. Unless HA recovers, the node will reset itself in about 20 s.',
    })
    expect(scanLiveJournal('pve3', [LOST]).fence?.requiresActiveLrm).toBe(true)
    const expired = at('watchdog-mux[134]', 'client (PID 144) watchdog expired - disable watchdog updates')
    expect(scanLiveJournal('pve3', [WARNED, expired]).fence?.sentence).toContain('within seconds')
  })

  it('a fence countdown ends when HA is healthy again', () => {
    expect(scanLiveJournal('pve3', [WARNED, ACTIVE])).toEqual({ isFenceAverted: true })
    expect(scanLiveJournal('pve3', [ACTIVE, WARNED]).fence).toBeDefined()
    expect(
      scanLiveJournal('pve3', [at('sshd[1]', 'Invalid user client (PID 144) watchdog is about to expire')]),
    ).toEqual({})
  })

  it('an HA manager that loses its lock is no danger, because it closes its watchdog', () => {
    const crm = (text: string) => `2026-12-18T00:27:16.478131+0000 pve1 pve-ha-crm[159]: ${text}`
    const lost = [
      crm("lost lock 'ha_manager_lock - cfs lock update failed - Permission denied"),
      crm('status change master => lost_manager_lock'),
      crm('status change lost_manager_lock => wait_for_quorum'),
    ]
    expect(scanLiveJournal('pve1', lost)).toEqual({})
    // The manager also cannot save a node whose LRM has lost its lock.
    expect(scanLiveJournal('pve1', [LOST, ...lost, crm('watchdog closed (disabled)')]).fence?.line).toBe(LOST)
  })

  it('a regained lock, or a watchdog that is fed in time, counts as recovery', () => {
    const back = at('pve-ha-lrm[144]', "successfully acquired lock 'ha_agent_pve3_lock'")
    expect(scanLiveJournal('pve3', [LOST, back])).toEqual({ isFenceAverted: true })
    const away = at('pve-ha-lrm[144]', 'status change active => lost_agent_lock')
    expect(scanLiveJournal('pve3', [away]).fence?.line).toBe(away)
    expect(scanLiveJournal('pve3', [away, at('pve-ha-lrm[144]', 'status change lost_agent_lock => active')])).toEqual({
      isFenceAverted: true,
    })
    const fed = at('watchdog-mux[134]', 'client (PID 144) watchdog was updated before expiring')
    expect(scanLiveJournal('pve3', [WARNED, fed])).toEqual({ isFenceAverted: true })
  })

  it('no HA message ends a countdown after watchdog-mux has stopped feeding the device', () => {
    const expired = at('watchdog-mux[134]', 'client (PID 144) watchdog expired - disable watchdog updates')
    expect(scanLiveJournal('pve3', [expired, ACTIVE]).fence).toMatchObject({ line: expired, isResetInevitable: true })
    const restart = at('watchdog-mux[900]', "Watchdog driver 'Software Watchdog', version 0")
    expect(scanLiveJournal('pve3', [expired, restart])).toEqual({ isFenceAverted: true, wasWatchdogMuxRestarted: true })
  })

  it('a reboot is distinguished from a shutdown, and an ambiguous stop counts as a shutdown', () => {
    const asked = at('pve-ha-lrm[144]', "got shutdown request with shutdown policy 'conditional'")
    const stops = at('pve-ha-lrm[144]', 'shutdown LRM, stop all services')
    expect(scanLiveJournal('pve3', [at('systemd-logind[61]', 'System is rebooting.'), asked, stops]).stop?.kind).toBe(
      'rebooting',
    )
    expect(scanLiveJournal('pve3', [at('systemd-logind[61]', 'System is powering down.'), asked]).stop?.kind).toBe(
      'shut-down',
    )
    expect(scanLiveJournal('pve3', [asked, stops]).stop).toEqual({ kind: 'shut-down', line: stops })
    expect(scanLiveJournal('pve3', [asked]).stop?.kind).toBe('shut-down')
    const reboots = at('pve-ha-lrm[144]', 'reboot LRM, stop and freeze all services')
    expect(scanLiveJournal('pve3', [asked, reboots]).stop?.kind).toBe('rebooting')
    expect(scanLiveJournal('pve3', [at('systemd[1]', 'Reached target Power-Off.')]).stop?.kind).toBe('shut-down')
    expect(scanLiveJournal('pve3', [at('pve-ha-lrm[144]', 'restart LRM, freeze all services')]).stop).toBeUndefined()
  })
})

it.for(['NMI watchdog:', 'watchdog:', 'watchdog: CPU3:'])(
  'a hard lockup that begins with "%s" is a crash',
  (prefix) => {
    expect(showsCrash([at('kernel', `${prefix} Watchdog detected hard LOCKUP on cpu 2`)])).toBe(true)
  },
)

it.for([
  ['Suspending system...', 'System resumed.'],
  ['Suspending system...', 'Failed to suspend system. System resumed again: Device or resource busy'],
  ["Entering sleep state 'suspend'...", 'System returned from sleep state.'],
  ["Performing sleep operation 'suspend'...", "System returned from sleep operation 'suspend'."],
] as const)('a node sleeps from "%s" until "%s"', ([asleep, awake]) => {
  const lines = [asleep, awake].map((text) => at('systemd-sleep[812]', text))
  expect(scanLiveJournal('pve3', lines.slice(0, 1)).stop).toBeDefined()
  expect(scanLiveJournal('pve3', lines)).toEqual({ hasWoken: true })
})
