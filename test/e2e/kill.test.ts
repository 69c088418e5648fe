import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import type { State } from '../../src/core/state/types.ts'
import { deepTest } from '../support/sampling.ts'
import type { DaemonProcess } from './site/daemon-process.ts'
import { LabSite } from './site/lab-site.ts'
import { seededRandom } from './site/seeded-random.ts'
import { PATIENCE_MS } from './site/until.ts'

/** Set `KILLS=100` for more kills, or `KILL_SEED` to repeat the same moments. */
const KILLS = Number(process.env.KILLS ?? 15)
const SEED = Number(process.env.KILL_SEED ?? 20_251)
const LANES = 8
/** The time from the hang until well after the outlet is on, which covers every step of an undisturbed cycle. */
const OUTAGE_MS = 6_500
const VICTIMS = ['pve1', 'pve2', 'pve3']

/**
 * Returns one moment from each of `count` equal parts of the outage, in random order, so that every step is covered.
 */
function killMoments(count: number): number[] {
  const random = seededRandom(SEED)
  const moments = Array.from({ length: count }, (_, part) => ((part + random()) / count) * OUTAGE_MS)
  return moments
    .map((moment) => ({ moment, order: random() }))
    .sort((a, b) => a.order - b.order)
    .map(({ moment }) => moment)
}

async function stateOf(daemon: DaemonProcess): Promise<State> {
  return JSON.parse((await daemon.ask('GET', '/api/v1/export')).text).state as State
}

/** Waits until everything is on and up, and only the count of the outage remains. */
async function settles(site: LabSite, daemon: DaemonProcess, what: string): Promise<void> {
  const { lab } = site
  await daemon.sees(
    ({ hosts, operations, round }) =>
      round.number > 1 && operations.length === 0 && hosts.every(({ verdict }) => verdict === 'up'),
    `rest after ${what}`,
  )
  const { hosts, strips, violations } = lab.state()
  expect(
    hosts.map(({ state }) => state),
    what,
  ).toEqual(['up', 'up', 'up'])
  expect(
    strips[0]?.outlets.map(({ on }) => on),
    what,
  ).toEqual([true, true, true, true])
  expect(
    strips[0]?.outlets.filter(({ timer }) => timer !== undefined && !timer.fired),
    what,
  ).toEqual([])
  expect(violations, what).toEqual([])
  expect(site.breadcrumbs(), what).toEqual([])
}

/** Runs successive outages on one lab. In each, the daemon is killed once or twice and restarted immediately. */
async function lane(number: number, moments: readonly number[]): Promise<void> {
  const random = seededRandom(SEED + 1 + number)
  const site = await LabSite.open()
  try {
    site.configure((configuration) => ({
      ...configuration,
      recovery: { ...configuration.recovery, maxCyclesPerOutage: 100, maxCyclesPerDay: 100 },
    }))
    let daemon = await site.startWatching()
    const left = [...moments]
    for (let outage = 0; left.length > 0; outage += 1) {
      const delays = left.splice(0, 1 + Math.floor(random() * 2))
      const host = VICTIMS[outage % VICTIMS.length] as string
      const what = `seed ${SEED}, lane ${number}, outage ${outage} of ${host}, killed after ${delays.map(Math.round).join(' and ')} ms`
      const cutsBefore = site.lab.state().cuts.length
      await site.lab.applyAction({ kind: 'hang', host })
      for (const delay of delays) {
        await setTimeout(site.here(delay))
        await daemon.kill()
        daemon = site.start()
      }
      await settles(site, daemon, what)
      const cuts = site.lab.state().cuts.slice(cutsBefore)
      expect(cuts, what).toMatchObject([{ host, by: 'command', previousHostState: 'hung' }])
      const { operations, commands, hosts } = await stateOf(daemon)
      expect({ operations, commands }, what).toEqual({ operations: {}, commands: {} })
      const everCut = site.lab.state().cuts.filter((cut) => cut.host === host).length
      // A cycle that is abandoned before its OFF still spends budget, and no cycle is ever forgotten.
      expect(hosts[host]?.outage?.cycles, what).toBeGreaterThanOrEqual(everCut)
    }
    const codes = await daemon.codes()
    const times = (code: string) => codes.filter((each) => each === code).length
    const withoutCut = times('cycle-begun') - site.lab.state().cuts.length
    expect(withoutCut).toBeGreaterThanOrEqual(0)
    expect(withoutCut).toBeLessThanOrEqual(times('cycle-cut-short'))
    expect(await daemon.stop()).toEqual({ code: 0, signal: null })
  } finally {
    await site.close()
  }
}

/** Kills the daemon at a random moment of an outage, and deletes or damages its state before the restart. */
async function loses(moment: number, damage: (site: LabSite) => void, check?: (site: LabSite) => void): Promise<void> {
  const site = await LabSite.open()
  try {
    const first = await site.startWatching()
    await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
    await site.lab.waitUntil(({ strips }) => strips[0]?.outlets[1]?.on === false, PATIENCE_MS)
    await setTimeout(site.here(moment))
    await first.kill()
    expect(site.breadcrumbs()).toHaveLength(1)
    expect(site.outlet(1)?.on).toBe(false)
    damage(site)
    const daemon = site.start()
    await settles(site, daemon, 'the loss of the state')
    expect(await daemon.codes()).toContain('store-corrupt')
    expect(await daemon.reports('breadcrumb-honoured')).toMatchObject({ host: 'pve2', device: 'strip', outlet: '1' })
    const status = await daemon.status()
    expect(status).toMatchObject({
      mode: 'dry-run',
      dryRunForced: expect.stringMatching(/lost|corrupt|damaged|not a database/),
    })
    check?.(site)
    await staysDryUntilResumed(site, daemon)
  } finally {
    await site.close()
  }
}

async function staysDryUntilResumed(site: LabSite, daemon: DaemonProcess): Promise<void> {
  await site.lab.applyAction({ kind: 'hang', host: 'pve3' })
  await daemon.reports('cycle-would-begin', ({ host }) => host === 'pve3')
  expect(site.lab.state().cuts).toHaveLength(1)
  expect(await daemon.order({ by: 'test', order: 'resume', target: '*' })).toMatchObject({ ok: true })
  await settles(site, daemon, 'the word of an operator')
  expect(site.lab.state().cuts.map(({ host }) => host)).toEqual(['pve2', 'pve3'])
}

const stateFiles = (site: LabSite) => readdirSync(site.stateDirectory).filter((name) => name.startsWith('state.sqlite'))

describe.concurrent('kill -9', () => {
  deepTest(
    `after ${KILLS} SIGKILLs at random moments of an outage, every outlet is on and each host was cut once`,
    async () => {
      const moments = killMoments(KILLS)
      const share = Math.ceil(KILLS / LANES)
      const lanes = Array.from({ length: LANES }, (_, index) => moments.slice(index * share, (index + 1) * share))
      // Wait for every lane, because an abandoned lane would leave its daemon running.
      const ends = await Promise.allSettled(lanes.map((own, index) => lane(index, own)))
      const failures = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : []))
      if (failures.length > 0) throw failures.length === 1 ? failures[0] : new AggregateError(failures)
    },
    600_000 + KILLS * 20_000,
  )

  test('after a SIGKILL and the loss of the database, the breadcrumb alone turns the outlet back on', async () => {
    await loses(seededRandom(SEED)() * 1_000, (site) => {
      for (const name of stateFiles(site)) rmSync(join(site.stateDirectory, name))
    })
  })

  test('after a SIGKILL, a damaged state file is set aside, and the breadcrumb turns the outlet back on', async () => {
    const damage = 'this is not a database'.repeat(999)
    await loses(
      seededRandom(SEED + 1)() * 1_000,
      (site) => {
        for (const name of stateFiles(site)) writeFileSync(join(site.stateDirectory, name), damage)
      },
      (site) => {
        const aside = stateFiles(site).find((name) => /^state\.sqlite\.corrupt-[^-]+$/.test(name)) ?? 'none'
        expect(readFileSync(join(site.stateDirectory, aside), 'utf8')).toBe(damage)
      },
    )
  })
})
