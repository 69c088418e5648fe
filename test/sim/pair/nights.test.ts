import { test } from 'vitest'
import { seededRandom } from '../../e2e/site/seeded-random.ts'
import type { Instance } from './instance.ts'
import * as program from './program.ts'
import { HOSTS, type Site, tell } from './site.ts'

const NIGHTS = Number(process.env.PAIR_NIGHTS ?? 25)

const FAULTS: Record<string, (instance: Instance, site: Site) => unknown> = {
  'kill -9': (instance) => instance.kill(),
  reboot: (instance) => {
    instance.kill()
    instance.machine.reboot()
  },
  SIGSTOP: ({ machine }) => machine.pause(false),
  'paused machine': ({ machine }) => machine.pause(true),
  'cut off from etcd': ({ cutFrom }) => cutFrom.add('etcd'),
  'answers of etcd lost': ({ cutFrom }) => cutFrom.add('answers'),
  'cut off from the strip': ({ cutFrom }) => cutFrom.add('strip'),
  'cut off from everything': ({ cutFrom }) =>
    ['etcd', 'strip', 'reference:gateway', ...HOSTS].map((each) => cutFrom.add(each)),
  'slow etcd': (instance) => (instance.etcdMs = 1_500),
  'stray transaction': (instance) => (instance.strayMs = 9_000),
  'wall clock set back': ({ machine }) => (machine.wallClockOffsetMs -= 7_200_000),
  'lease revoked': (_, { etcd }) => etcd.depose(),
  'etcd down': (_, { etcd }) => (etcd.isDown = true),
  'etcd full': (_, { etcd }) => (etcd.isFull = true),
}

/** One host hangs, and faults strike at random and at the worst moments, some on top of others. */
async function night(site: Site, random: () => number): Promise<void> {
  const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
  site.offLandsMs = pick([0, 0, 8_000])
  await site.open()
  site.hang(pick(HOSTS))
  for (let count = 0; count < 6; count += 1) {
    const [name, fault] = pick(Object.entries(FAULTS))
    const strike = (instance: Instance) => {
      // This case has its own story. See "What it cannot do" in docs/pair.md.
      const holdsYes = Object.values(instance.state.commands).some(({ op }) => op === 'off' || op === 'arm')
      if (name === 'paused machine' && holdsYes && !moment?.endsWith('-sent')) return
      site.note(`FAULT on ${instance.name}: ${name}`)
      fault(instance, site)
    }
    const moment = pick([undefined, undefined, 'written', 'arm-sent', 'off-permitted', 'off-sent', 'on-sent'] as const)
    if (moment === undefined) strike(pick([site.leader ?? site.a, pick(site.all)]))
    else site.at(moment, strike)
    await site.pass(Math.round(random() ** 2 * 70_000))
    if (random() < 0.4) {
      site.note('HEALED')
      site.heal()
    }
  }
  await site.endsWell()
}

test.each(Array.from({ length: NIGHTS }, (_, seed) => seed))(
  'night %i of three instances ends with one cycle and every outlet on',
  (seed) => tell((site) => night(site, seededRandom(seed)), program),
)
