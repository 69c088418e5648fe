import { writeFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { https } from '../../src/drivers/probes/https.ts'
import { homeLab } from '../../src/lab/world/index.ts'
import { ENTER, SetupSite } from './site.ts'

const UNATTENDED = { skip: 'notifications,page', yes: true }

/** Sets up a single node. The address `nas` refuses connections, as a NAS does on port 8006. */
async function openLoneNode(cluster?: string) {
  const spec = { ...homeLab(), hosts: homeLab().hosts.slice(0, 1), clusters: [{ name: 'main', standalone: true }] }
  const site = await SetupSite.open({ spec })
  expect(await site.setup(undefined, { ...site.asRoot(), ...UNATTENDED, cluster })).toMatchObject({ exit: 'ok' })
  return { site, nas: `${site.network}.30` }
}

/** A loopback address is never silent by itself. */
function silenceProbes(): void {
  const silence = { outcome: 'silence', proves: 'none', durationMs: 0, detail: 'no reply' } as const
  const spy = vi.spyOn(https, 'create').mockResolvedValue({
    kind: 'https',
    round: async (targets) => targets.map(({ id }) => ({ id, ...silence })),
    close: async () => {},
  })
  onTestFinished(() => spy.mockRestore())
}

test('setup hosts tries a device, adds it without an outlet, and removes it; the node stays a lone one', async () => {
  const { site, nas } = await openLoneNode()
  const before = site.written()
  const { output } = await site.setup('hosts', {}, [
    ['Name of a device', 'my nas'],
    ['Name of a device', 'nas'],
    ['Address of nas', `http://${nas}:5000`],
    ['Address of nas', nas],
    ['Does nas sleep', true],
    ['Name of a device', ENTER],
    ['Save these changes', ENTER],
  ])
  expect(output).toContain('nas responds.')
  expect(site.written().hosts[1]).toEqual({
    name: 'nas',
    address: nas,
    probes: ['https'],
    node: 'none',
    mayBeOff: true,
  })
  expect((await site.setup('ssh', {}, [['Which do you want', ENTER]])).output).toContain('A reset after a hang')

  await site.setup('hosts', {}, [
    ['What do you want to do', 'nas'],
    ['Save these changes', ENTER],
  ])
  expect(site.written()).toEqual(before)
})

test('setup --hosts adds a device once, outside the cluster of the nodes, and follows it to a new address', async () => {
  const { site, nas } = await openLoneNode('default')
  for (const address of [nas, nas, `${site.network}.31`]) {
    expect(await site.setup(undefined, { ...UNATTENDED, hosts: `nas=${address}` })).toMatchObject({ exit: 'ok' })
    expect(site.written().hosts).toMatchObject([{ name: 'pve1' }, { address, cluster: 'devices', node: 'none' }])
  }
  await site.setup('hosts', { remove: 'nas', yes: true })
  expect(site.written().hosts).toHaveLength(1)
})

test('without Proxmox, a host that setup --hosts adds later may be a node, like the first', async () => {
  const site = await SetupSite.open()
  for (const name of ['pve1', 'pve2'])
    await site.setup(undefined, {
      skip: 'proxmox,notifications,page',
      yes: true,
      hosts: `${name}=${site.address(name)}`,
    })
  expect(site.written().hosts).toEqual(
    ['pve1', 'pve2'].map((name) => ({ name, address: site.address(name), probes: ['https'] })),
  )
})

test('setup hosts neither changes a node nor accepts a faulty list', async () => {
  const { site, nas } = await openLoneNode()
  const before = `${site.text()}references: [{ name: gateway, address: ${site.network}.1 }]\n`
  writeFileSync(site.file, before)
  for (const [options, exit, text] of [
    [{ hosts: `PVE1=${nas}` }, 'ok', 'keeps its address'],
    [{ hosts: `nas=${site.address()}` }, 'ok', 'already monitored as pve1'],
    [{ hosts: `nas=${nas},router` }, 'usage', 'router lacks its name or its address'],
    [{ hosts: `nas=${nas}:5000` }, 'usage', 'The address of nas is not valid'],
    [{ hosts: `nas=http://${nas}` }, 'usage', 'without http:// or a port'],
    [{ hosts: `FRITZ!Box=${nas}` }, 'usage', 'FRITZ!Box: expected a name'],
    [{ hosts: `nas=${nas},NAS=${site.network}.31` }, 'configuration', 'the same name'],
    [{ hosts: `gateway=${nas}` }, 'usage', 'Choose another name'],
    [{ remove: 'pve1' }, 'usage', 'setup proxmox --remove pve1'],
    [{ remove: 'nas' }, 'usage', 'no such name'],
    [{ replace: 'pve1' }, 'usage', '--replace needs one of'],
    [{}, 'usage', 'with --hosts'],
  ] as const)
    expect(await site.setup('hosts', { ...options, yes: true })).toEqual({
      exit,
      output: expect.stringContaining(text),
    })
  expect(site.text()).toBe(before)
})

test('a silent address needs a yes in a terminal, and a script gets a warning', async () => {
  const { site, nas } = await openLoneNode()
  silenceProbes()
  await site.setup('hosts', {}, [
    ['Name of a device', 'nas'],
    ['Address of nas', nas],
    ['anyway', ENTER],
    ['Address of nas', ENTER],
    ['Name of a device', ENTER],
  ])
  expect(site.written().hosts).toHaveLength(1)
  expect((await site.setup('hosts', { hosts: `nas=${nas}`, yes: true })).output).toContain('nas does not respond')
  expect(site.written().hosts).toHaveLength(2)
})

test('a host with an outlet does not get an address at which it is silent', async () => {
  const site = await SetupSite.open()
  const text = `stateDirectory: ${site.folder}/state
powerDevices: [{ name: strip, driver: kasa, address: ${site.network}.205 }]
hosts: [{ name: nas, address: ${site.network}.30, probes: [https], power: [{ device: strip, outlet: 0 }] }]
`
  writeFileSync(site.file, text)
  silenceProbes()
  expect(await site.setup('hosts', { hosts: `nas=${site.network}.31`, yes: true })).toMatchObject({
    exit: 'unavailable',
  })
  expect(site.text()).toBe(text)
})
