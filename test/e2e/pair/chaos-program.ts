// Three real watchdogs and three real members of etcd, each in a network namespace, and one strip. Hosts hang one after
// the other while faults strike. chaos.test.ts runs this in namespaces of its own, and judges the last line.
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Etcd } from '../../peers/etcd.ts'
import type { DaemonProcess } from '../site/daemon-process.ts'
import { LabSite } from '../site/lab-site.ts'
import { seededRandom } from '../site/seeded-random.ts'
import { PATIENCE_MS, until } from '../site/until.ts'
import { LAB, Network, type Place } from './network.ts'
import { PairSite } from './pair-site.ts'

const [wantedFaults = 0, seed = 0] = process.argv.slice(2).map(Number)
const random = seededRandom(seed)
const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
const say = (sentence: string) => console.error(`${(performance.now() / 1000).toFixed(1)} ${sentence}`)

const network = new Network()
const site = await LabSite.open()
const { lab } = site
// What comes on again, a watchdog has turned on.
await lab.act({ kind: 'set-timers', strip: 'strip', supported: false })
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
    const env = { CLOCK_FILE: this.#clockFile, NODE_OPTIONS: `--import=${new URL('./own-clocks.ts', import.meta.url)}` }
    this.daemon = pair.start(this.number, (all) => ({ ...all, http: { listen: this.address } }), {
      wrapper: this.#enter,
      env,
    })
  }

  get owes(): boolean {
    const folder = join(this.daemon.stateDirectory, 'breadcrumbs')
    return existsSync(folder) && readdirSync(folder).some((name) => !name.startsWith('.'))
  }

  pause(clocksStand: boolean): () => void {
    this.daemon.signal('SIGSTOP')
    const sinceMs = performance.now()
    const hadCut = lab.world.cuts.length === outages.length
    return () => {
      // With its OFF about to leave, only its clocks can stop it: docs/pair.md, "What it cannot do".
      const lostMs = clocksStand && (hadCut || !this.owes) ? Math.floor(performance.now() - sinceMs) - 20 : 0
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
const offs = new Set<unknown>()
const leaders = new Set<number>()
let deck: string[] = []
let faults = 0

/** The strip remembers only its last requests. */
function countOffs(): void {
  for (const query of lab.strip('strip').queries()) {
    if (query.methods.includes('set_relay_state') && JSON.stringify(query.arguments).includes('"state":0'))
      offs.add(query)
  }
}

async function hangNext(): Promise<void> {
  lab.catchUp()
  if (lab.world.hosts.some(({ state }) => state !== 'up')) return
  const host = `pve${(outages.length % 3) + 1}`
  outages.push(host)
  say(`${host} hangs`)
  await lab.act({ kind: 'hang', host })
}

/** Every kind comes once before any comes again. Most strike the leader, at once if it is about to cut. */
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
    // As a supervisor would: a watchdog that has lost three rounds exits.
    for (const watchdog of watchdogs) if (!watchdog.daemon.running) watchdog.start()
  }
  await lab.until(({ hosts }) => hosts.every(({ state }) => state === 'up'), PATIENCE_MS)
  await until(() => watchdogs.every(({ owes }) => !owes))
  countOffs()
  const { hosts, cuts } = lab.world
  const notUp = hosts.filter(({ state }) => state !== 'up').map(({ name, state }) => `${name} ${state}`)
  const owing = watchdogs.filter(({ owes }) => owes).length
  const crashes = pair.output.match(/Internal error.*/g) ?? []
  if (notUp.length + owing > 0 || offs.size !== outages.length) say(pair.output.slice(-30_000))
  console.log(
    JSON.stringify({
      outages,
      cuts: cuts.map(({ host, hostWas }) => `${host} ${hostWas}`),
      offs: offs.size,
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
