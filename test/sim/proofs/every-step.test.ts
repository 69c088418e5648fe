import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { toStoredCollection, toStoredRow } from '../../../src/core/state/stored-names.ts'
import { missingRelease, unpackRelease } from '../../released/unpack.ts'
import { realCore } from '../core.ts'
import { MINUTE, SECOND } from '../setup.ts'
import { ProofNight, type ProofSiteOptions } from './proof-night.ts'
import { adaptReleasedDecide } from './released-names.ts'

const RELEASE = '3772619'
/** With this variable, the load test is interrupted at every step too, and the watchdog stays away for longer. */
const IS_DEEP = process.env.PROOFS_DEEP === '1'

const SITE: ProofSiteOptions = {
  cluster: { ceph: true },
  guests: [
    { vmid: 100, name: 'web', node: 'pve1', ha: 'started' },
    { vmid: 101, name: 'app', node: 'pve1', onboot: true },
  ],
}

function begin(options: ProofSiteOptions = {}): ProofNight {
  const night = new ProofNight(realCore, { ...SITE, ...options })
  return (IS_DEEP ? night : night.proved(100, 'pve1')).prove()
}

/** Names the step that the stored state is at: that of the host, of its last action, and of the power operation. */
function stepOf({ run, sim }: ProofNight): string {
  const [operation] = Object.values(sim.durable.operations)
  const action = run.lastAction?.result === undefined ? run.lastAction?.what : undefined
  return [run.hosts[0]?.step, action, operation?.phase, operation?.outlets[0]?.step].filter(Boolean).join(', ')
}

const STEPS = new Set<string>()
const undisturbed = begin()
undisturbed.until('the end', () => undisturbed.run.ended !== undefined || !STEPS.add(stepOf(undisturbed)))

function atEveryStep(options: ProofSiteOptions, disturb: (night: ProofNight) => void): void {
  for (const step of STEPS) {
    const night = begin(options)
    night.until(step, () => stepOf(night) === step)
    try {
      disturb(night)
      expect(night.sim.world.cuts.filter(({ by }) => by === 'command').length).toBeLessThanOrEqual(1)
    } catch (error) {
      throw new Error(`at the step “${step}”: ${error instanceof Error ? error.message : error}`, { cause: error })
    }
  }
}

const endsSomehow = (night: ProofNight) => night.settles().ends(night.proof?.outcome?.code)

test('the steps at which a test is interrupted include each of its actions and each phase of its cut', () => {
  for (const part of ['HA maintenance', 'migrate', 'noout', 'sync', 'checking', 'turning-off', 'holding', 'settling'])
    expect([...STEPS].join()).toContain(part)
})

test.for(IS_DEEP ? [5 * SECOND, 10 * MINUTE] : [5 * SECOND])(
  'killed at any step and restarted after %d ms, a test cuts at most once and restores everything',
  (downMs) => {
    const codes: unknown[] = []
    atEveryStep({}, (night) => {
      night.sim.crash({ downMs, reboots: downMs > MINUTE })
      night.sim.runFor(downMs)
      codes.push(endsSomehow(night).proof?.outcome?.code)
    })
    expect(codes.filter((code) => code === 'proved').length).toBeGreaterThanOrEqual(STEPS.size - 4)
  },
)

test('after a power failure at any step, no further OFF is sent, and everything is restored', () => {
  atEveryStep({ batteryWattHours: 500 }, (night) => {
    const { sim } = night
    const cuts = night.cuts.length
    sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
    night.readUps()
    sim.runFor(20 * SECOND)
    expect([sim.isOn('strip', 0), night.cuts.length]).toEqual([true, cuts])
    night.until('the shutdown', () => sim.world.hosts.filter(({ state }) => state === 'standby').length === 3)
    sim.applyAction({ kind: 'ups-mains-on', ups: 'rack' })
    night.until('the return', () => sim.has('power-outage-over'))
    // The power failure plan starts the hosts with their outlets, which is not the test's doing.
    sim.world.cuts.length = 0
    endsSomehow(night)
    expect(night.cuts).toHaveLength(cuts)
  })
})

const hasRelease = missingRelease(RELEASE) === undefined
if (!hasRelease) console.warn(`skipped: a takeover by an older version: commit ${RELEASE} is not in this clone`)

/** Unpacks the released version, and returns its decision and its check of stored rows. */
async function importRelease() {
  const folder = mkdtempSync(join(tmpdir(), 'release-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  unpackRelease(RELEASE, folder, ['src/core', 'src/store/rows.ts'])
  const load = (path: string) => import(pathToFileURL(join(folder, 'src', path)).href)
  const [core, updates, rows] = await Promise.all(
    ['core/state/decide.ts', 'core/updates/step.ts', 'store/rows.ts'].map(load),
  )
  const decide = adaptReleasedDecide((state, input, now) => core.decide(state, input, now, updates.stepUpdates))
  const validateRow = (collection: string, row: unknown): string | undefined =>
    rows.troubleWith(toStoredCollection(collection), toStoredRow(collection, row))
  return { decide, validateRow }
}

test.skipIf(!hasRelease)(
  `if ${RELEASE} takes over at any step, it reads every row, cuts and installs nothing, and restores everything`,
  async () => {
    const release = await importRelease()
    atEveryStep({}, (night) => {
      const { sim } = night
      for (const name of ['hosts', 'requests', 'operations', 'commands', 'updateRuns'] as const)
        for (const row of Object.values(sim.durable[name])) expect(release.validateRow(name, row)).toBeUndefined()
      const cuts = night.cuts.length
      sim.crash({ downMs: 5 * SECOND })
      sim.reload({ ...sim.policy, startupGraceMs: 0 })
      night.handOverTo(release.decide)
      sim.runFor(5 * SECOND)
      endsSomehow(night)
      expect([night.cuts.length, night.actions.filter((what) => /upgrade|reboot/.test(what))]).toEqual([cuts, []])
    })
  },
)

test.skipIf(!hasRelease).each(['entering-maintenance', 'draining', 'starting-guests'] as const)(
  `if ${RELEASE} takes over a drain at %s, it waits for the maintenance, reboots nothing, and restores everything`,
  async (step) => {
    const release = await importRelease()
    const night = new ProofNight(realCore, SITE)
    const { sim } = night
    // An update would reboot this host.
    night
      .order('run', { only: ['pve1'] })
      .reaches('pve1', 'rebooting')
      .order('abort')
      .settles()
    night.drain()
    night.reaches('pve1', step)
    for (const name of ['requests', 'updateRuns'] as const)
      for (const row of Object.values(sim.durable[name])) expect(release.validateRow(name, row)).toBeUndefined()
    sim.crash({ downMs: 5 * SECOND })
    night.handOverTo(release.decide)
    const actionCount = night.actions.length
    sim.runFor(3 * MINUTE)
    expect(night.actions.slice(actionCount)).toEqual([])
    night.endMaintenance().finishes()
    expect(night.actions.slice(actionCount).filter((what) => /upgrade|reboot/.test(what))).toEqual([])
  },
)
