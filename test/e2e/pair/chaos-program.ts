// Runs three real watchdogs and three real etcd members, each in a network namespace, with one strip. Hosts hang one
// after another while faults are injected. chaos.test.ts runs this program in its own namespaces and checks the last
// line of its output.

import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { OFF_COMMAND_SEND_DEADLINE_MS } from '../../../src/core/state/features/power.ts'
import { PROGRAM_FROM_SOURCE } from '../../faces/program.ts'
import { Etcd } from '../../peers/etcd.ts'
import type { DaemonProcess } from '../site/daemon-process.ts'
import { LabSite } from '../site/lab-site.ts'
import { seededRandom } from '../site/seeded-random.ts'
import { until } from '../site/until.ts'
import { LAB, Network, type Place } from './network.ts'
import { PairSite } from './pair-site.ts'

const [wantedFaults = 0, seed = 0] = process.argv.slice(2).map(Number)
const random = seededRandom(seed)
const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
const say = (sentence: string) => console.error(`${(performance.now() / 1000).toFixed(1)} ${sentence}`)

const network = new Network()
const site = await LabSite.open()
const { lab } = site
// Without timers, an outlet can only come back on because a watchdog turned it on.
await lab.applyAction({ kind: 'set-timers', strip: 'strip', supported: false })
site.configure((all) => ({
  ...all,
  rounds: { interval: `${site.here(700)}ms`, failureThreshold: 2 },
  deviceCheck: `${site.here(3_000)}ms`,
  recovery: {
    ...all.recovery,
    offHold: `${site.here(4_000)}ms`,
    maxCyclesPerOutage: 100,
    maxCyclesPerDay: 100,
    clearAfterHealthy: '3s',
  },
  hosts: all.hosts.map((host) => ({ ...host, probes: (host.probes as unknown[]).slice(0, 1) })),
}))

const etcdPlaces = [await network.add(), await network.add(), await network.add()]
const members = etcdPlaces.map(({ address }) => address)
const etcds = etcdPlaces.map(({ address, enter }) => new Etcd(address, { members, wrapper: enter }))
const pair = new PairSite(
  site,
  etcds.map(({ url }) => url),
  site.here(2_000),
)

const offFile = join(site.directory, 'offs')
const NODE_OPTIONS = ['own-clocks', 'note-offs']
  .map((name) => `--import=${new URL(`./${name}.ts`, import.meta.url)}`)
  .join(' ')

class Watchdog {
  daemon!: DaemonProcess
  readonly address: string
  readonly number: number
  readonly #enter: readonly string[]
  readonly #clockFile: string

  constructor(number: number, { address, enter }: Place) {
    this.number = number
    this.address = address
    this.#enter = enter
    this.#clockFile = join(site.directory, `clock${number}`)
    writeFileSync(this.#clockFile, `${number * 5 * 3_600_000}`)
  }

  start(): void {
    const env = { CLOCK_FILE: this.#clockFile, OFF_FILE: offFile, NODE_OPTIONS }
    this.daemon = pair.start(this.number, (all) => ({ ...all, http: { listen: this.address } }), {
      program: PROGRAM_FROM_SOURCE,
      wrapper: this.#enter,
      env,
    })
  }

  get hasOutletsLeftOff(): boolean {
    const folder = join(this.daemon.stateDirectory, 'breadcrumbs')
    return existsSync(folder) && readdirSync(folder).some((name) => !name.startsWith('.'))
  }

  pause(clocksStand: boolean): () => void {
    this.daemon.signal('SIGSTOP')
    const sinceMs = performance.now()
    const hadCut = lab.world.cuts.length === outages.length
    return () => {
      // Only its clocks can stop a watchdog that is about to send an OFF. See "What it cannot do" in docs/pair.md.
      const { stdout } = this.daemon
      const isVerified = hadCut && stdout.lastIndexOf('outlets-off') >= stdout.lastIndexOf('cycle-begun')
      const lostMs =
        clocksStand && (isVerified || !this.hasOutletsLeftOff) ? Math.floor(performance.now() - sinceMs) - 20 : 0
      writeFileSync(`${this.#clockFile}.new`, `${Number(readFileSync(this.#clockFile, 'utf8')) - lostMs}`)
      renameSync(`${this.#clockFile}.new`, this.#clockFile)
      this.daemon.signal('SIGCONT')
    }
  }
}

const watchdogs: Watchdog[] = []
for (const number of [1, 2, 3]) watchdogs.push(new Watchdog(number, await network.add()))
const everybody = [...members, ...watchdogs.map(({ address }) => address)]
const isolate = (...side: string[]) => network.split(side, [LAB, ...everybody.filter((each) => !side.includes(each))])

type Mend = () => void
const FAULTS: Record<string, (victim: Watchdog) => Mend | Promise<Mend>> = {
  'kill -9': (victim) => victim.daemon.kill().then(() => () => victim.start()),
  SIGSTOP: (victim) => victim.pause(false),
  'clocks stand still': (victim) => victim.pause(true),
  'cut off from etcd': ({ address }) => network.split([address], members),
  'etcd hears it, but not the reverse': ({ address }) => network.drop(members, [address]),
  'cut off from one member of etcd': ({ address }) => network.split([address], [pick(members)]),
  'cut off from hosts and strip': ({ address }) => network.split([address], [LAB]),
  'cut off from a living host': ({ address }) =>
    network.split(
      [address],
      lab
        .state()
        .hosts.filter(({ state }) => state === 'up')
        .slice(0, 1)
        .map((host) => host.address),
    ),
  'cut off with a minority of etcd': ({ address }) => isolate(address, pick(members)),
  'two members of etcd cannot see each other': () => network.split(members.slice(0, 1), members.slice(2)),
  'etcd has no majority': () => network.drop(members, members),
  'kill -9 of a member of etcd': () => {
    const etcd = pick(etcds)
    return etcd.kill().then(() => () => etcd.spawn())
  },
}

const outages: string[] = []
const offs: { child?: number; realNowMs: number }[] = []
const leaders = new Set<number>()
let deck: string[] = []
let faults = 0

/**
 * Records new OFFs, because the strip keeps only its latest requests. Retries within the send window count as one OFF.
 */
function countOffs(): void {
  for (const { methods, arguments: given, child, realNowMs } of lab.strip('strip').queries()) {
    if (!methods.includes('set_relay_state') || !JSON.stringify(given).includes('"state":0')) continue
    const isCounted = offs.some(
      (off) => off.child === child && realNowMs - off.realNowMs < OFF_COMMAND_SEND_DEADLINE_MS,
    )
    if (!isCounted) offs.push({ child, realNowMs })
  }
}

/** Returns the OFFs that began while an OFF from another process could still reach the same outlet. */
function twoHands(): number[][] {
  const calls = readFileSync(offFile, 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(' ').map(Number))
  return calls.filter(([pid, outlet, atMs = 0]) =>
    calls.some(
      ([other, at, thenMs = 0]) =>
        other !== pid && at === outlet && Math.abs(atMs - thenMs) < 2 * OFF_COMMAND_SEND_DEADLINE_MS,
    ),
  )
}

/**
 * As a supervisor and an operator would. A watchdog that has lost three rounds exits, and one that loses observation of
 * another host right after an OFF rightly doubts the outlet.
 */
async function lookAfter(): Promise<void> {
  for (const watchdog of watchdogs) if (!watchdog.daemon.running) watchdog.start()
  const leader = await pair.leader()
  for (const { name, mapping } of (await leader.status()).hosts) {
    if (mapping.suspect !== undefined) await leader.order({ order: 'clear-lockout', by: 'test', host: name })
  }
}

async function hangNext(): Promise<void> {
  lab.advanceToNow()
  if (lab.world.hosts.some(({ state }) => state !== 'up')) return
  const host = `pve${(outages.length % 3) + 1}`
  outages.push(host)
  say(`${host} hangs`)
  await lab.applyAction({ kind: 'hang', host })
}

/**
 * Injects the next fault. Every kind occurs once before any repeats. Most faults hit the leader, immediately if it is
 * about to cut power.
 */
async function strike(): Promise<void> {
  if (deck.length === 0) deck = Object.keys(FAULTS)
  const [name = ''] = deck.splice(Math.floor(random() * deck.length), 1)
  const daemon = await pair.leader()
  const leader = watchdogs.find((each) => each.daemon === daemon) as Watchdog
  leaders.add(leader.number)
  const logged = daemon.stdout.length
  await until(() => daemon.stdout.includes('cycle-begun', logged), random() * 2 * pair.leaseMs)
  await setTimeout(random() * site.here(100))
  const victim = random() < 0.8 ? leader : pick(watchdogs)
  say(`wd${victim.number}${victim === leader ? ', the leader' : ''}: ${name}`)
  const mend = await FAULTS[name]?.(victim)
  faults += 1
  await setTimeout((0.5 + 1.5 * random()) * pair.leaseMs)
  mend?.()
}

try {
  await Promise.all(etcds.map((etcd) => etcd.start()))
  for (const watchdog of watchdogs) watchdog.start()
  for (const { daemon } of watchdogs)
    await daemon.sees(({ hosts }) => hosts.every(({ verdict }) => verdict === 'up'), 'every host up')
  setInterval(countOffs, 1_000)
  while (faults < wantedFaults) {
    await hangNext()
    await strike()
    await lookAfter()
  }
  await until(() =>
    lookAfter().then(() => lab.waitUntil(({ hosts }) => hosts.every(({ state }) => state === 'up'), 2_000)),
  )
  await until(() => watchdogs.every(({ hasOutletsLeftOff }) => !hasOutletsLeftOff))
  countOffs()
  const { hosts, cuts } = lab.world
  const notUp = hosts.filter(({ state }) => state !== 'up').map(({ name, state }) => `${name} ${state}`)
  const owing = watchdogs.filter(({ hasOutletsLeftOff }) => hasOutletsLeftOff).length
  const crashes = pair.output.match(/Internal error.*/g) ?? []
  if (notUp.length + owing > 0 || offs.length !== outages.length) say(pair.output.slice(-30_000))
  console.log(
    JSON.stringify({
      outages,
      cuts: cuts.map(({ host, previousHostState }) => `${host} ${previousHostState}`),
      offs: offs.length,
      twoHands: twoHands(),
      notUp,
      owing,
      crashes,
      leaders: leaders.size,
    }),
  )
} finally {
  await pair.close()
  await Promise.all([site.close(), ...etcds.map((etcd) => etcd.close())])
}
process.exit()
