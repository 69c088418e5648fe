import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { hasUpdateStopped } from '../../../src/core/queries/active-update.ts'
import type { Action } from '../../../src/lab/world/index.ts'
import { NEW_KERNEL } from '../../../src/lab/world/package-system.ts'
import { realCore } from '../core.ts'
import { MINUTE, SECOND } from '../setup.ts'
import { demandRestored } from './safety.ts'
import { UpdateNight } from './update-night.ts'

/** Run more with `SIM_RUNS=2000 SIM_SEED=7`. A failure prints the seed and the shrunk night. */
const RUNS = Number(process.env.SIM_RUNS ?? 30)
const SEED = Number(process.env.SIM_SEED ?? 4711)

type Details = { readonly host: string; readonly guest: string; readonly forMs: number }

function forAWhile({ sim }: UpdateNight, forMs: number, begin: Action, end: Action): void {
  sim.applyAction(begin)
  sim.at(sim.nowMs + forMs, () => sim.applyAction(end))
}

const MISHAPS = {
  'mains fails': (night, { forMs }) =>
    forAWhile(night, forMs, { kind: 'ups-mains-off', ups: 'rack' }, { kind: 'ups-mains-on', ups: 'rack' }),
  'a host dies': ({ sim }, { host }) => sim.applyAction({ kind: 'hang', host }),
  'the watchdog is killed': ({ sim }, { forMs }) => sim.crash({ downMs: forMs / 10 }),
  'migrations fail': (night, { guest, forMs }) =>
    forAWhile(night, forMs, { kind: 'migration-fail', guest }, { kind: 'migration-ok', guest }),
  'a backup begins': ({ sim }, { guest, forMs }) => sim.applyAction({ kind: 'backup-start', guest, forMs }),
  'the QDevice is lost': (night, { forMs }) =>
    forAWhile(night, forMs, { kind: 'qdevice-down' }, { kind: 'qdevice-up' }),
  'a kernel is bad': (night, { host }) => Object.assign(night.inside(host), { newKernelHangs: true }),
  'the operator aborts': (night) => hasUpdateStopped(night.run) || night.order('abort'),
} satisfies Record<string, (night: UpdateNight, details: Details) => unknown>

/** These faults are no reason to alert anyone. */
const HARMLESS = ['the watchdog is killed', 'the operator aborts']

/** The times avoid the moments of the polls, which take no time in the simulation. */
const upTo = (ms: number) => fc.noBias(fc.nat(ms / SECOND)).map((seconds) => seconds * SECOND + 300)

const arbitraryNight = fc.record({
  nodes: fc.integer({ min: 2, max: 4 }),
  ceph: fc.boolean(),
  onHungReboot: fc.constantFrom('alert', 'cycle'),
  mishaps: fc.array(
    fc.record({
      what: fc.constantFrom(...(Object.keys(MISHAPS) as (keyof typeof MISHAPS)[])),
      atMs: upTo(12 * MINUTE),
      forMs: upTo(8 * MINUTE),
      host: fc.constantFrom('pve1', 'pve2'),
      guest: fc.constantFrom('qemu/100', 'qemu/101', 'lxc/102'),
    }),
    { minLength: 1, maxLength: 3 },
  ),
})

test(
  'after any night of updates everything runs again, or a person is alerted and nothing more is changed',
  async () => {
    const mornings = { ended: 0, stopped: 0 }
    await fc.assert(
      fc.property(arbitraryNight, ({ nodes, ceph, onHungReboot, mishaps }) => {
        const qdevice = nodes % 2 === 0 ? ({ algorithm: 'ffsplit', host: 'qnetd' } as const) : undefined
        const batteryWattHours = mishaps.some(({ what }) => what === 'mains fails') ? 500 : undefined
        // Ceph on two nodes cannot spare either, so the update would be refused.
        const options = {
          nodes,
          batteryWattHours,
          cluster: { ceph: ceph && nodes > 2, qdevice },
          updates: { onHungReboot },
        }
        const night = new UpdateNight(realCore, options).order('run')
        const { sim } = night
        for (const mishap of mishaps)
          sim.at(sim.nowMs + mishap.atMs, () => night.run.ended || MISHAPS[mishap.what](night, mishap))
        const isCalled = () => hasUpdateStopped(night.run) || RETURN_ALERTS.some((name) => sim.inbox.fires(name))
        night.until('an end', () => night.run.ended !== undefined || isCalled())
        mornings[night.run.ended === undefined ? 'stopped' : 'ended'] += 1
        if (night.run.ended !== undefined) demandAllRuns(night)
        else if (hasUpdateStopped(night.run)) {
          expect(
            mishaps.filter(({ what }) => !HARMLESS.includes(what)),
            night.run.paused?.sentence,
          ).not.toEqual([])
          const touched = night.actions.length
          sim.runFor(10 * MINUTE)
          expect(night.actions).toHaveLength(touched)
          expect(sim.inbox.fires('UpdateStopped')).toBe(true)
        }
      }),
      { numRuns: RUNS, seed: SEED },
    )
    expect(mornings.ended).toBeGreaterThan(mornings.stopped / 2)
  },
  120_000 + RUNS * 1_000,
)

/** A power failure that does not end raises its own alerts while the update waits. */
const RETURN_ALERTS = ['PowerHostNotBack', 'PowerReturnStuck']

/** Recovery, not the update, reports a host that died while the update was not working on the cluster. */
function demandAllRuns(night: UpdateNight): void {
  const { sim, run, ranOn } = night
  if (sim.has('power-outage-begun')) night.until('mains', () => sim.has('power-outage-over'))
  demandRestored(night)
  const hasDied = night.proxmox.cluster.nodes.some(({ host }) => host.state !== 'up')
  if (hasDied) night.until('an alert', () => sim.inbox.of('ProxmoxHostDown').length > 0)
  if (sim.inbox.of('ProxmoxHostDown').length > 0) return
  expect(Object.keys(night.runningGuests())).toEqual(Object.keys(ranOn))
  if (run.abortedBy !== undefined) return
  for (const { host } of run.hosts) expect(night.inside(host).runningKernel).toBe(NEW_KERNEL)
}
