import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { MINUTE, RebootHarness } from '../../../test/support/engine/reboot-harness.ts'
import { MemoryJournalTailStore } from '../../store/tails/memory-tails.ts'

let bench: RebootHarness
beforeEach(() => {
  bench = new RebootHarness(new MemoryJournalTailStore())
})
afterEach(() => bench.stop())

const QUORUM = '  [QUORUM] This node is within the non-primary component and will NOT provide any services.'

describe('a reboot', () => {
  it('a reboot is detected, explained, reported once and remembered', async () => {
    const watch = bench.startWatch()
    await bench.advance(5 * MINUTE)
    expect(bench.rebootReports).toEqual([])
    await bench.cutPower(bench.pve1, 3 * MINUTE)
    expect(bench.causes()).toEqual(['pve1 abrupt-undetermined (possible)'])
    expect(bench.rebootReports[0]).toMatchObject({
      cluster: 'home',
      host: 'pve1',
      severity: 'critical',
      atMs: bench.pve1.currentBoot.startMs,
    })
    await bench.advance(10 * MINUTE)
    expect(bench.rebootReports).toHaveLength(1)
    const answer = await watch.reboots('pve1')
    expect(answer).toMatchObject({
      ok: true,
      cluster: 'home',
      host: 'pve1',
      reboots: [{ boot: -1, bootId: bench.pve1.currentBoot.id, verdict: { cause: 'abrupt-undetermined' } }],
    })
  })

  it('a node that leaves the cluster loses its history, and its successor is not reported as rebooted', async () => {
    let members: readonly string[] | undefined
    const target = { watch: bench.cluster, canReadJournals: true, findHostName: (node: string) => node }
    const watch = bench.startWatch({ clusters: [{ ...target, listMembers: () => members }] })
    await bench.advance(MINUTE)
    await bench.cutPower(bench.pve1, 3 * MINUTE)
    bench.cluster.unreachableNodes.add('pve1')
    members = ['pve2']
    await bench.advance(MINUTE)
    const key = { cluster: 'home', node: 'pve1' }
    expect([bench.journalTails.listReboots(key, 9), bench.journalTails.getObservation(key)]).toEqual([[], undefined])
    expect(await watch.reboots('pve1')).toMatchObject({ code: 'no-such-node' })
    members = ['pve1', 'pve2']
    await bench.advance(MINUTE)
    bench.pve1.boot()
    bench.cluster.unreachableNodes.delete('pve1')
    await bench.advance(3 * MINUTE)
    expect(bench.rebootReports).toHaveLength(1)
    await bench.cutPower(bench.pve1, 3 * MINUTE)
    expect(bench.rebootReports).toHaveLength(2)
  })

  it('the last lines before a reboot are kept even if they never reached the disk of the node', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.haActive = true
    bench.pve1.writeJournal('pve-ha-lrm[144]', 'watchdog active')
    await bench.advance(MINUTE)
    bench.pve1.writeJournal('corosync[70]', QUORUM)
    bench.pve1.writeJournal('pmxcfs[74]', '[status] notice: node lost quorum')
    await bench.advance(50_000)
    bench.pve1.writeJournal('watchdog-mux[134]', 'client (PID 144) watchdog is about to expire')
    bench.pve1.writeJournal('watchdog-mux[134]', 'client (PID 144) watchdog expired - disable watchdog updates')
    await bench.advance(20_000)
    await bench.cutPower(bench.pve1, 30_000, 45_000)
    expect(bench.causes()).toEqual(['pve1 quorum-loss-fence (certain)'])
    const expiry = bench.rebootReports[0]?.verdict.lines.find(({ text }) => text.includes('expired'))
    expect(expiry?.source).toBe('copy')
  })

  it('with an older watchdog-mux, a reboot after quorum loss with active HA is classified as fencing', async () => {
    bench.startWatch()
    bench.pve1.haActive = true
    await bench.advance(5 * MINUTE)
    bench.pve1.writeJournal('pmxcfs[74]', '[status] notice: node lost quorum')
    await bench.advance(MINUTE)
    await bench.cutPower(bench.pve1, 30_000)
    expect(bench.causes()).toEqual(['pve1 quorum-loss-fence (probable)'])
  })

  it('a reboot is detected by uptime without a boot ID, and a late ID does not count as another reboot', async () => {
    bench.startWatch()
    bench.pve1.reportsBootId = false
    await bench.advance(5 * MINUTE)
    await bench.cutPower(bench.pve1, 3 * MINUTE)
    expect(bench.causes()).toEqual(['pve1 abrupt-undetermined (possible)'])
    bench.pve1.reportsBootId = true
    await bench.advance(5 * MINUTE)
    expect(bench.rebootReports).toHaveLength(1)
  })

  it('a reboot is detected by its boot ID if the uptime does not reveal it', async () => {
    bench.startWatch()
    await bench.advance(MINUTE)
    const { startMs } = bench.pve1.currentBoot
    bench.pve1.writeJournal('systemd[1]', 'Reached target reboot.target - System Reboot.')
    bench.pve1.writeJournal('systemd-journald[52]', 'Journal stopped')
    bench.pve1.boot()
    // This happens after a kexec, or if the uptime was read at another time.
    Object.assign(bench.pve1.currentBoot, { startMs: startMs - 10 * MINUTE })
    await bench.advance(20_000)
    expect(bench.rebootReports).toHaveLength(1)
  })

  it('a reboot is still explained if the node returns after 20 minutes', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.writeJournal('kernel', 'Kernel panic - not syncing: Fatal exception')
    await bench.cutPower(bench.pve1, 20 * MINUTE, 0)
    expect(bench.causes()).toEqual(['pve1 panic (certain)'])
  })

  it('two consecutive reboots are both reported', async () => {
    const watch = bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.writeJournal('kernel', 'Kernel panic - not syncing: Fatal exception')
    bench.cluster.unreachableNodes.add('pve1')
    await bench.advance(MINUTE)
    bench.pve1.boot()
    await bench.advance(2 * MINUTE)
    bench.pve1.writeJournal('systemd[1]', 'Reached target reboot.target - System Reboot.')
    bench.pve1.writeJournal('systemd-journald[52]', 'Journal stopped')
    await bench.advance(MINUTE)
    bench.pve1.boot()
    await bench.advance(MINUTE)
    bench.cluster.unreachableNodes.delete('pve1')
    await bench.advance(MINUTE)
    expect(bench.causes()).toEqual(['pve1 panic (certain)', 'pve1 clean-reboot (certain)'])
    expect(bench.rebootReports[0]?.atMs).toBe(bench.pve1.boots[1]?.startMs)
    expect(await watch.reboots('pve1', -2)).toMatchObject({
      ok: true,
      reboots: [{ boot: -2, verdict: { cause: 'panic' } }],
    })
    expect(await watch.reboots('pve1', -3)).toEqual({
      ok: false,
      code: 'no-such-boot',
      sentence: 'Only 2 reboots of pve1 have been recorded.',
    })
  })

  it('a reboot during the analysis of another one is also reported', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    const refusal = { ok: false, code: 'server-error', sentence: 'Not yet.' } as const
    bench.pve1.apiFailure = refusal
    await bench.cutPower(bench.pve1, MINUTE)
    expect(bench.rebootReports).toEqual([])
    bench.pve1.writeJournal('kernel', 'sysrq: Resetting')
    bench.pve1.boot()
    await bench.advance(MINUTE)
    bench.pve1.apiFailure = undefined
    await bench.advance(MINUTE)
    expect(bench.causes()).toEqual(['pve1 abrupt-undetermined (possible)', 'pve1 hard-reset (certain)'])
  })

  it('a reboot that the watchdog caused is attributed to it, with the preceding events', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.writeJournal('kernel', 'INFO: task kworker/0:1:12 blocked for more than 122 seconds.')
    bench.pve1.cutPower(0)
    bench.cluster.unreachableNodes.add('pve1')
    await bench.advance(4 * MINUTE)
    bench.report('cycle-begun', { host: 'pve1', operation: 'plan-7' })
    await bench.advance(MINUTE)
    bench.pve1.boot()
    await bench.advance(20_000)
    bench.cluster.unreachableNodes.delete('pve1')
    await bench.advance(20_000)
    expect(bench.rebootReports[0]).toMatchObject({
      severity: 'info',
      verdict: { cause: 'own-cycle', before: 'host-stall' },
    })
  })

  it('a reboot is not called a loss of power only because another host fell silent with it', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.cutPower()
    bench.cluster.unreachableNodes.add('pve1')
    await bench.advance(MINUTE)
    bench.report('host-down', { host: 'nas' })
    bench.report('host-down', { host: 'pve1' })
    await bench.cutPower(bench.pve1, MINUTE)
    expect(bench.rebootReports[0]?.verdict).toMatchObject({ cause: 'abrupt-undetermined' })
  })

  it('a reboot is explained only by netconsole lines from its own time window', async () => {
    bench.startWatch()
    bench.journalTails.addKernelLine('pve1', {
      atMs: bench.clock.now().wallMs,
      text: '[ 1.0] Kernel panic - not syncing: long ago',
    })
    await bench.advance(20 * MINUTE)
    bench.journalTails.addKernelLine('pve1', {
      atMs: bench.clock.now().wallMs,
      text: '[ 1234.5] softdog: Initiating system reboot',
    })
    await bench.cutPower(bench.pve1, MINUTE)
    bench.journalTails.addKernelLine('pve1', {
      atMs: bench.clock.now().wallMs,
      text: '[ 12.5] Kernel panic - not syncing: later',
    })
    expect(bench.causes()).toEqual(['pve1 watchdog-reset (certain)'])
  })

  it('the journals of the peers show that HA was active on a rebooted node', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.cutPower()
    bench.cluster.unreachableNodes.add('pve1')
    await bench.advance(MINUTE)
    bench.pve2.writeJournal('pve-ha-crm[143]', "fencing: acknowledged - got agent lock for node 'pve1'")
    await bench.cutPower(bench.pve1, MINUTE)
    expect(bench.rebootReports[0]?.verdict.lines.map(({ source }) => source)).toContain('peers')
  })

  it('a reboot into another kernel is classified as an update', async () => {
    bench.startWatch()
    await bench.advance(5 * MINUTE)
    bench.pve1.writeJournal('systemd[1]', 'Reached target reboot.target - System Reboot.')
    bench.pve1.writeJournal('systemd-journald[52]', 'Journal stopped')
    bench.pve1.kernel = '6.14.11-1-pve'
    await bench.cutPower(bench.pve1, 30_000, 0)
    expect(bench.causes()).toEqual(['pve1 update (certain)'])
  })
})

describe('a restart of the watchdog', () => {
  it('a restart of the watchdog neither misses nor repeats a reboot', async () => {
    const first = bench.startWatch()
    await bench.advance(5 * MINUTE)
    await first.stop()
    bench.pve1.writeJournal('kernel', 'Kernel panic - not syncing: Fatal exception')
    await bench.cutPower(bench.pve1, 3 * MINUTE, 0)
    const second = bench.startWatch()
    await bench.advance(MINUTE)
    expect(bench.causes()).toEqual(['pve1 panic (certain)'])
    await second.stop()
    bench.startWatch()
    await bench.advance(MINUTE)
    expect(bench.rebootReports).toHaveLength(1)
  })

  it('the last reboot that a previous process recorded is announced once after startup', async () => {
    const first = bench.startWatch()
    await bench.advance(MINUTE)
    await bench.cutPower(bench.pve1, MINUTE)
    expect(bench.messages.filter((line) => line.startsWith('remembered'))).toEqual([])
    await first.stop()
    bench.startWatch()
    await bench.advance(MINUTE)
    expect(bench.messages.filter((line) => line.startsWith('remembered'))).toEqual([
      expect.stringMatching(/^remembered pve1: pve1: It went down abruptly/),
    ])
  })
})

describe('writes to disk', () => {
  async function startQuietWatch() {
    bench.startWatch()
    await bench.advance(10 * MINUTE + 20_000)
    return vi.spyOn(bench.journalTails, 'flush')
  }

  it('routine journal lines and replies are written every ten minutes', async () => {
    const flush = await startQuietWatch()
    await bench.advance(30 * MINUTE)
    expect(flush).toHaveBeenCalledTimes(3)
  })

  const LEFT = '  [TOTEM ] A new membership (1.2) was formed. Members left: 2'
  it.each<[string, number, () => unknown]>([
    ['a line that may explain a reboot', 30_000, () => bench.pve1.writeJournal('corosync[1]', QUORUM)],
    ['the departure of a member', 30_000, () => bench.pve1.writeJournal('corosync[1]', LEFT)],
    ['a netconsole line', 10_000, () => bench.journalTails.addKernelLine('pve1', { atMs: 0, text: 'Oops' })],
    ['the last reply of a node that stops responding', 80_000, () => bench.cluster.unreachableNodes.add('pve1')],
  ])('%s is written promptly', async (_, withinMs, happen) => {
    const flush = await startQuietWatch()
    happen()
    await bench.advance(withinMs)
    expect(flush).toHaveBeenCalled()
  })
})
