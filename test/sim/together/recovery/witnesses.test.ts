import { expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { MINUTE_MS } from '../site.ts'
import { isRing } from '../sites/arrivals.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { Wires } from '../wires.ts'

const GUEST_ADDRESS = '192.0.2.80'

/** postgres runs on the last node, and has a web application. `send` can answer a probe in place of the world. */
async function open(traits: SiteSpec, prepare?: (guest) => void) {
  const audience = new Audience()
  const findGuest = (site) => site.cluster.guests.find(({ name }) => name === 'postgres')
  const spec = { nodes: '1', ...traits, application: { guest: 'postgres', restart: false } } as const
  const night = await openSite(spec, (site) => prepare?.(findGuest(site)), audience, 8)
  const { site } = night
  const node = site.cluster.nodes.at(-1)
  const rig = {
    ...night,
    node,
    guest: findGuest(site),
    sent: [] as string[],
    send: undefined as ((kind: string) => object | undefined) | undefined,
    rings: () => audience.on('slack', 'post').filter(isRing),
    texts: () => audience.arrivals.map(({ text }) => text).join('\n'),
    loseAddress: () => site.network.lostAddresses.add(node.address),
    /** Hangs the node, and returns the minutes until its cut. */
    async measureCut() {
      const fromMs = site.time.nowMs
      site.act({ kind: 'hang', host: node.name })
      await night.wait(10, () => night.cuts().length > 0)
      return ((site.world.cuts[0]?.atMs ?? Infinity) - fromMs) / MINUTE_MS
    },
  }
  const createProbe = site.watchdog.replace(Wires.prototype, 'probe', function (this: Wires, kind) {
    const probe = createProbe.call(this, kind)
    return {
      ...probe,
      async round(targets, ...rest) {
        const isForWitness = (id: string) => id.startsWith('guests/')
        if (targets.some(({ id }) => isForWitness(id))) rig.sent.push(kind)
        const results = await probe.round(targets, ...rest)
        return results.map((result) => ({ ...result, ...(isForWitness(result.id) && rig.send?.(kind)) }))
      },
    }
  })
  return rig
}

const SILENCE = { outcome: 'silence', proves: 'none', httpStatus: undefined }
const PONG = { outcome: 'life', proves: 'kernel' }
const respond = (httpStatus: number) => ({ outcome: 'life', proves: 'userland', httpStatus })

test.each([
  ['a single node', {}],
  ['a node of a cluster', { nodes: '3' }],
] as const)('%s that loses its address rings with fitting advice, and is not cut', async (_, traits) => {
  const rig = await open(traits)
  rig.loseAddress()
  expect(await rig.wait(2, () => rig.rings().length > 0)).toBe(true)
  await rig.wait(30)
  expect(rig.cuts()).toEqual([])
  expect(rig.rings()).toHaveLength(1)
  const [{ text }] = rig.rings()
  expect(text).toContain('does not respond at its address, but its guest postgres (101) does')
  expect(text).toContain(`Check its address (${rig.node.address})`)
  expect(rig.texts()).not.toMatch(/\) (?:is|are|may be) down|pveproxy|power-cycle pve/)
  expect(JSON.stringify(rig.site.watchdog.daemon.risks())).not.toContain('no-wedged-cycle')
})

test('a node that its peers have lost too is not cut while a guest responds', async () => {
  const rig = await open({ nodes: '3' })
  rig.loseAddress()
  rig.site.act({ kind: 'partition', host: rig.node.name })
  await rig.wait(25)
  expect(rig.cuts()).toEqual([])
  expect(rig.rings()).toHaveLength(1)
  expect(rig.texts()).not.toMatch(/postgres \(101\)[^\n]* (?:is|are|may be) down/)
})

test.each([
  ['a ping', (kind) => (kind === 'icmp' ? undefined : SILENCE)],
  ['a web application', (kind) => (kind === 'icmp' ? SILENCE : undefined)],
])('the reply to %s is enough to keep a node from being cut', async (_, send) => {
  const rig = await open({})
  rig.send = send
  rig.loseAddress()
  await rig.wait(6)
  expect(rig.cuts()).toEqual([])
})

test('no guest is asked while all is well, and a hang is cut within two minutes', async () => {
  const rig = await open({})
  await rig.wait(10)
  expect(rig.sent).toEqual([])
  expect(await rig.measureCut()).toBeLessThan(2)
  expect(new Set(rig.sent)).toEqual(new Set(['icmp', 'http']))
})

test('the guests of a node that its owner has shut down are not asked', async () => {
  const rig = await open({ nodes: '3' })
  rig.site.act({ kind: 'shutdown', host: rig.node.name })
  await rig.wait(10)
  expect({ state: rig.stateOf(rig.node.name), sent: rig.sent }).toEqual({ state: 'standby', sent: [] })
})

test('a node that hangs after it has lost its address is cut', async () => {
  const rig = await open({})
  rig.loseAddress()
  await rig.wait(5)
  expect(await rig.measureCut()).toBeLessThan(2)
})

test('`onWedged: cycle` cuts a node whose guests respond', async () => {
  const rig = await open({ onWedged: 'cycle' })
  rig.loseAddress()
  await rig.wait(2)
  expect(rig.cuts()).toEqual(['pve1'])
})

test('the owner can power-cycle a node whose guests respond', async () => {
  const rig = await open({})
  rig.loseAddress()
  await rig.wait(3)
  void rig.site.watchdog.daemon.order({
    order: 'switch',
    goal: 'cycle',
    target: 'pve1',
    by: 'owner',
    reason: '',
    protected: false,
  })
  await rig.wait(1)
  expect(rig.cuts()).toEqual(['pve1'])
})

test('a guest that replies only to the final probe stops the cut', async () => {
  const rig = await open({})
  const isChecking = () => Object.keys(rig.site.watchdog.daemon.state().operations).length > 0
  const wasCancelled = () => rig.site.diary.some((line) => line.includes('cycle-abandoned'))
  rig.send = () => (isChecking() || wasCancelled() ? undefined : SILENCE)
  rig.loseAddress()
  await rig.wait(6)
  expect({ wasCancelled: wasCancelled(), cuts: rig.cuts() }).toEqual({ wasCancelled: true, cuts: [] })
})

test('guests that miss two rounds in three still keep their node from being cut', async () => {
  const rig = await open({})
  rig.loseAddress()
  await rig.wait(3)
  rig.send = () => (Math.floor(rig.site.time.nowMs / 30_000) % 3 === 0 ? undefined : SILENCE)
  await rig.wait(10)
  expect(rig.cuts()).toEqual([])
})

test('the witnesses outlast a restart of the watchdog', async () => {
  const rig = await open({})
  rig.loseAddress()
  await rig.wait(1)
  rig.site.watchdog.kill()
  await rig.wait(20)
  expect({ isRunning: rig.site.watchdog.isRunning, cuts: rig.cuts() }).toEqual({ isRunning: true, cuts: [] })
})

test('a node that its owner reboots into another address is not cut', async () => {
  const rig = await open({})
  rig.site.act({ kind: 'reboot', host: 'pve1' })
  await rig.wait(5, () => rig.stateOf('pve1') === 'booting')
  rig.loseAddress()
  expect(await rig.wait(15, () => rig.rings().length > 0)).toBe(true)
  await rig.wait(65)
  expect(rig.cuts()).toEqual([])
})

test('`onWedged: cycle` does not wait for a firmware update once a guest has responded after the reboot', async () => {
  const rig = await open({ onWedged: 'cycle' })
  rig.site.act({ kind: 'reboot', host: 'pve1' })
  await rig.wait(5, () => rig.stateOf('pve1') === 'booting')
  rig.loseAddress()
  await rig.wait(11, () => rig.cuts().length > 0)
  expect(rig.cuts()).toEqual(['pve1'])
  expect(rig.texts()).not.toContain('firmware')
})

test('a node that restores its address by itself does not ring, and one that fails to does', async () => {
  const rig = await open({ rescue: 'installed' })
  rig.loseAddress()
  await rig.wait(3)
  expect(rig.rings()).toEqual([])
  await rig.wait(3)
  expect({ rings: rig.rings().length, cuts: rig.cuts() }).toEqual({ rings: 1, cuts: [] })
  expect(rig.texts()).not.toContain('pve1 is down')
})

test.each([
  ['a refusal', { outcome: 'life', proves: 'kernel' }],
  ['the error of a proxy', respond(502)],
  ['a demand for a login', respond(407)],
])('%s at the address of a guest does not delay the cut of a hung node', async (_, reply) => {
  const rig = await open({})
  rig.send = (kind) => (kind === 'http' ? reply : undefined)
  expect(await rig.measureCut()).toBeLessThan(2)
})

test('a reply at one of two addresses of a guest does not delay the cut, because that address may have moved', async () => {
  const rig = await open({}, (guest) => (guest.addresses = [GUEST_ADDRESS, '192.0.2.82']))
  rig.send = () => PONG
  expect(await rig.measureCut()).toBeLessThan(2)
})

test('a machine that has taken over the address of a stopped guest does not delay the cut', async () => {
  const rig = await open({})
  rig.site.act({ kind: 'guest-stop', guest: 'postgres' })
  await rig.wait(13)
  rig.send = () => PONG
  expect(await rig.measureCut()).toBeLessThan(2)
})

test('a guest that has just migrated does not delay the cut of its former node', async () => {
  const rig = await open({ nodes: '3', storage: 'nas' })
  rig.guest.node = 'pve1'
  expect(await rig.measureCut()).toBeLessThan(2)
})

test('a guest under HA is never asked', async () => {
  const rig = await open({ nodes: '3', storage: 'nas', ha: 'yes' })
  await rig.measureCut()
  expect({ cuts: rig.cuts(), sent: rig.sent }).toEqual({ cuts: ['pve3'], sent: [] })
})

test('a node that carries the router is not cut if the UPS server beside it has fallen silent too', async () => {
  const rig = await open({ router: 'guest', upses: 'one' })
  rig.site.network.isSwitchDown = true
  await rig.wait(20)
  expect(rig.cuts()).toEqual([])
})

test.each([0.6, 5])(
  'a restart %d minutes after a switch has hidden a node and its UPS server leads to no cut',
  async (minutes) => {
    const rig = await open({ router: 'guest', upses: 'one' })
    rig.site.network.isSwitchDown = true
    await rig.wait(minutes)
    void rig.site.watchdog.terminate()
    await rig.wait(20)
    expect(rig.cuts()).toEqual([])
  },
)

test('a node that carries the router and hangs during a restart is cut if the UPS server was silent before', async () => {
  const rig = await open({ router: 'guest', upses: 'one' })
  for (const ups of rig.site.world.upses) ups.fault = 'silent'
  await rig.wait(10)
  rig.site.act({ kind: 'hang', host: 'pve1' })
  await rig.wait(0.6)
  void rig.site.watchdog.terminate()
  expect(await rig.wait(15, () => rig.cuts().length > 0)).toBe(true)
})

test.each([
  ['beside it', 'outside'],
  ['in one of its guests', 'guest'],
] as const)('a hung node that carries the router is cut, with a UPS server %s', async (_, upsd) => {
  const rig = await open({ router: 'guest', upses: 'one', upsd })
  rig.site.act({ kind: 'hang', host: 'pve1' })
  expect(await rig.wait(15, () => rig.cuts().length > 0)).toBe(true)
})
