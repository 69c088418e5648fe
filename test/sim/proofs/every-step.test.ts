import { expect, test } from 'vitest'
import { realCore } from '../core.ts'
import { MINUTE, SECOND } from '../setup.ts'
import { ProofNight, type ProofSiteOptions } from './proof-night.ts'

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
