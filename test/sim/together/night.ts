import assert from 'node:assert/strict'
import { activeUpdateRun } from '../../../src/core/queries/active-update.ts'
import { activePowerOutage } from '../../../src/core/queries/supply.ts'
import { seededRandom } from '../../e2e/site/seeded-random.ts'
import * as episodes from './episodes.ts'
import { type Layout, PATCHED } from './layout.ts'
import { MINUTE_MS, Site } from './site.ts'

export const THREE_NODES: Layout = { nodes: ['pve1', 'pve2', 'pve3'], version: '9.2' }
export const TWO_NODES: Layout = { nodes: ['pve1', 'pve2'], version: '9.2' }
/** This version cannot disarm HA. */
const OLD_NODES: Layout = { ...THREE_NODES, version: '8.4' }

/** The episodes of a night, each with the minute at which it begins. */
export type Script = {
  readonly layout: Layout
  readonly seed?: number
  /** How long the watchdog has to restore everything after the last episode; 45 by default. */
  readonly morningMinutes?: number
  /** How long everything must stay restored before the night ends; 2 by default. */
  readonly calmMinutes?: number
  readonly episodes: readonly (readonly [minute: number, play: (site: Site) => unknown])[]
}

/** By this time the watchdog has read everything once. */
const DUSK_MS = MINUTE_MS

/** Generates a random night. Each kind of episode has its own probability, and all begin within twelve minutes. */
export function randomNight(seed: number): Script {
  const random = seededRandom(seed)
  const pick = <T>(...all: readonly T[]) => all[Math.floor(random() * all.length)] as T
  const minutes = (from: number, to: number) => Math.round((from + random() * (to - from)) * 60) * 1000
  const layout = pick(THREE_NODES, THREE_NODES, THREE_NODES, TWO_NODES, TWO_NODES, OLD_NODES)
  const node = () => pick(...layout.nodes)
  const byHandMs = () => pick(undefined, minutes(2, 12))
  const script: Script['episodes'][number][] = []
  const maybe = <Args extends unknown[]>(
    chance: number,
    play: (site: Site, ...args: Args) => unknown,
    ...args: Args
  ) => {
    const minute = random() * 12
    if (random() < chance) script.push([minute, (site) => play(site, ...args)])
  }
  maybe(0.5, episodes.hang, node())
  maybe(0.4, episodes.reboot, 'pve2')
  maybe(0.7, episodes.hangVm)
  maybe(0.7, episodes.powerFailure, minutes(1, 11))
  maybe(0.15, episodes.powerFailure, minutes(0.2, 5))
  maybe(0.7, episodes.update, pick([node()], [node()], undefined))
  maybe(0.35, episodes.disarm, node(), 'freeze', minutes(1, 10))
  maybe(0.35, episodes.disarm, node(), 'ignore', minutes(1, 10))
  maybe(0.7, episodes.patch, minutes(0.5, 4), random() < 0.5)
  maybe(0.3, episodes.hold, undefined, minutes(2, 8))
  maybe(0.3, episodes.hold, node(), minutes(2, 8))
  maybe(0.3, dryRun, minutes(3, 15), pick('restart', 'reload'))
  maybe(0.25, episodes.setByHand, pick('HA disarmed (freeze)', 'HA disarmed (ignore)'), byHandMs())
  maybe(0.3, episodes.setByHand, 'noout', byHandMs())
  maybe(0.25, episodes.setByHand, `maintenance of ${node()}`, byHandMs())
  maybe(0.6, (site) => site.kill(minutes(0, 2)))
  maybe(0.6, episodes.killAt, 'before-change', minutes(0, 1))
  maybe(0.6, episodes.killAt, 'before-reply', minutes(0, 1))
  maybe(0.4, episodes.drainBattery, pick(8, 18, 30))
  if (random() < 0.35) script.push([random() * 4, (site) => episodes.postpone(site, minutes(1, 8))])
  // A test refuses a cluster in trouble, so it begins before most other episodes.
  if (seed % 4 === 3) script.push([random(), (site) => episodes.prove(site, node())])
  return { layout, seed, episodes: script }
}

async function dryRun(site: Site, forMs: number, how: 'restart' | 'reload'): Promise<void> {
  await episodes.switchMode(site, 'dry-run', how)
  await site.sleep(forMs)
  await episodes.switchMode(site, 'act', how)
}

/** Plays a night and the morning after it. Throws at the first broken invariant, with all that led to it. */
export async function play(script: Script, mutate?: (site: Site) => void): Promise<Site> {
  const site = new Site(script.layout, script.seed ?? 0)
  try {
    mutate?.(site)
    await site.pass(DUSK_MS)
    let open = script.episodes.length
    for (const [minute, episode] of script.episodes) {
      void site.sleep(minute * MINUTE_MS).then(async () => {
        await episode(site)
        open -= 1
      })
    }
    await site.pass(120 * MINUTE_MS, () => open === 0)
    if (site.faults.length === 0) await morning(site, script)
    assert(site.faults.length === 0, `${site.faults.join('; ')}\n${site.diary.join('\n')}`)
    return site
  } finally {
    site.watchdog.close()
  }
}

/** Waits until the watchdog has nothing left to do and everything is restored, and checks that it stays so. */
async function morning(site: Site, script: Script): Promise<void> {
  site.note('MORNING')
  const endMs = site.time.nowMs + (script.morningMinutes ?? 45) * MINUTE_MS
  let calmMinutes = 0
  while (calmMinutes < (script.calmMinutes ?? 2) && site.time.nowMs < endMs && site.faults.length === 0) {
    void tidyUp(site)
    await site.pass(MINUTE_MS)
    calmMinutes = site.judge.leftOver().length === 0 && isIdle(site) ? calmMinutes + 1 : 0
  }
  if (site.faults.length > 0) return
  for (const sentence of site.judge.leftOver()) site.fault(sentence)
  if (!isIdle(site)) site.fault('the watchdog is still at work')
}

function isIdle({ watchdog: { daemon } }: Site): boolean {
  if (daemon === undefined) return false
  const state = daemon.state()
  return (activeUpdateRun(state) ?? activePowerOutage(state) ?? daemon.nodeWatchdogs()?.rows()[0]) === undefined
}

/** Does the work that the watchdog deliberately leaves to people and notifies them of. */
async function tidyUp(site: Site): Promise<void> {
  for (const {
    name: host,
    maintenance,
    host: { state },
  } of site.cluster.nodes) {
    // Recovery leaves a node alone while it is in HA maintenance.
    if (state === 'hung' && maintenance) episodes.pressReset(site, host)
    if (state === 'standby' && site.judge.leftOff.delete(host)) site.act({ kind: 'press-power-button', host })
    if (site.judge.lockedOut.delete(host)) {
      await site.ask(`clear-lockout ${host}`, (daemon) =>
        daemon.order({ order: 'clear-lockout', host, by: episodes.BY }),
      )
    }
  }
  const state = site.watchdog.daemon?.state()
  const run = state && activeUpdateRun(state)
  if (run?.waiting?.code === 'ha-disarmed') {
    for (const mode of ['freeze', 'ignore'] as const) episodes.takeBack(site, `HA disarmed (${mode})`)
  }
  if (run?.paused !== undefined) {
    await site.ask('updates abort', (daemon) => daemon.updates()?.order({ order: 'abort', by: episodes.BY }))
  }
  if (run === undefined && site.cluster.guests.some(({ snapshots }) => snapshots.length > 0)) {
    await episodes.askPatching(site, { action: 'release', vmid: PATCHED })
  }
}
