import { once } from 'node:events'
import { appendFileSync, writeFileSync } from 'node:fs'
import { createServer as createHttpsServer } from 'node:https'
import { connect, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { LAB_KEY } from '../../src/lab/servers/certificate.ts'
import { homeLab } from '../../src/lab/world/index.ts'
import { selfSigned } from '../sockets/certificate.ts'
import { CANCEL, ENTER, SetupSite } from './site.ts'

const LONE_NODE = { ...homeLab(), hosts: homeLab().hosts.slice(0, 1), clusters: [{ name: 'main', standalone: true }] }
const UNATTENDED = { yes: true, grantLater: true }
const SAVE = [
  ['Which of these apply', ENTER],
  ['Save these changes', ENTER],
]

async function listen(server, address) {
  await once(server.listen(8006, address), 'listening')
  onTestFinished(() => void server.close())
}

/** Sets a site up. Its configuration then gets an old address for `node`, at which nothing answers. */
async function openMovedSite(options = { spec: LONE_NODE }, node = 'pve1') {
  const site = await SetupSite.open(options)
  await site.setup('proxmox', site.asRoot())
  const withOutlet = site.text().replace(`name: ${node},`, `name: ${node}, power: [{ device: plug, outlet: 0 }],`)
  writeFileSync(site.file, `${withOutlet}powerDevices: [{ name: plug, driver: shelly, address: ${site.network}.90 }]\n`)
  const [expected, old, other] = [site.written(), `${site.network}.99`, `${site.network}.98`]
  writeFileSync(site.file, site.text().replaceAll(site.address(node), old))
  return { site, expected, old, other }
}

/** Lets pve1 answer at an address that its certificate does not have, as a real node does after a move. */
function forward(site, address) {
  const server = createServer((socket) => {
    const upstream = connect(8006, site.address())
    for (const end of [socket, upstream]) end.on('error', () => {})
    socket.pipe(upstream).pipe(socket)
  })
  return listen(server, address)
}

test.each([
  ['CA', true],
  ['fingerprint', false],
])('a moved node that the stored %s verifies keeps its entries, its outlet and its token', async (_, hasCa) => {
  const { site, expected, old } = await openMovedSite({ spec: LONE_NODE, proxmox: { hasPerNodeCertificates: hasCa } })
  await site.setup('proxmox', {}, [
    ['Address of one Proxmox node', site.address()],
    [`Has pve1 moved from ${old} to ${site.address()}?`, ENTER],
    ...SAVE,
  ])
  expect(site.written()).toEqual(expected)
})

test('a moved node whose certificate has the old address is pinned, until it has an address that the CA verifies', async () => {
  const { site, expected, old, other } = await openMovedSite()
  await forward(site, other)
  const { output } = await site.setup('proxmox', { ...UNATTENDED, address: other })
  expect(output).toContain('Its certificate was pinned')
  expect(site.written().hosts).toEqual([{ ...expected.hosts[0], address: other }])
  expect(await site.check()).toMatchObject({ ok: true, endpoints: [{ trust: 'fingerprint' }] })

  writeFileSync(site.file, site.text().replaceAll(other, old))
  await site.setup('proxmox', { ...UNATTENDED, address: site.address() })
  expect(site.written()).toEqual(expected)
})

test('with --yes, a clone gets neither the entries nor the outlet of its original, even if that hangs', async () => {
  const { site, old } = await openMovedSite()
  await listen(
    createServer((socket) => socket.destroy()),
    old,
  )
  const before = site.written()
  const { output } = await site.setup('proxmox', { ...site.asRoot(), tokenId: 'watchdog@pve!clone' })
  expect(output).toContain(`${old} still responds. It may be a clone`)
  const { hosts, proxmox } = site.written()
  expect([hosts[0], proxmox[0]]).toEqual([before.hosts[0], before.proxmox[0]])
  expect([hosts[1].address, hosts[1].power]).toEqual([site.address(), undefined])
})

test('the owner can move a node whose old address still answers, but Enter does not', async () => {
  const { site, expected, old } = await openMovedSite()
  await forward(site, old)
  const options = { address: site.address() }
  await site.setup('proxmox', options, [
    ['Has pve1 moved', ENTER],
    ['Password for root@pam', CANCEL],
  ])
  await site.setup('proxmox', options, [['Has pve1 moved', true], ...SAVE])
  expect(site.written()).toEqual(expected)
})

test('a member of a cluster keeps its address if the owner says that it has not moved', async () => {
  const { site } = await openMovedSite({})
  const before = site.text()
  await site.setup('proxmox', { ...site.asRoot(), yes: undefined }, [['Has pve1 moved', false], SAVE[0]])
  expect(site.text()).toBe(before)
})

test.each([
  ['its own certificate', true],
  ['the certificate of all nodes', false],
])('a moved member with %s is found by its address, and through its cluster', async (_, hasPerNodeCertificates) => {
  const { site, expected } = await openMovedSite({ proxmox: { hasPerNodeCertificates } }, 'pve3')
  const before = site.text()
  for (const address of [site.address('pve3'), undefined]) {
    writeFileSync(site.file, before)
    await site.setup('proxmox', { ...UNATTENDED, address })
    expect(site.written()).toEqual(expected)
  }
})

test.each([
  ['a namesake of another CA', () => selfSigned('pve1')],
  [
    'a server with the CA’s signature for another name',
    (site) => ({ key: LAB_KEY, cert: site.lab.proxmox().getCertificate('nobody') }),
  ],
  [
    'any server, if the configuration verifies nothing',
    (site) => {
      writeFileSync(site.file, site.text().replace(/\bca: [^\s}]+/, 'verify: false'))
      return { key: LAB_KEY, cert: site.lab.proxmox().getCertificate('pve1') }
    },
  ],
])('no token is sent to %s', async (_, prepare) => {
  const { site, other } = await openMovedSite()
  const requests = []
  const server = createHttpsServer(prepare(site), ({ url }, response) => {
    requests.push(url)
    response.end()
  })
  await listen(server, other)
  await site.setup('proxmox', { address: other }, [
    ['your node’s certificate', true],
    ['Password for root@pam', CANCEL],
  ])
  expect(requests).toEqual([])
})

test('a moved node whose token was revoked is still the same node', async () => {
  const { site, expected } = await openMovedSite()
  site.access.users.get('watchdog@pve').tokens.clear()
  await site.setup('proxmox', site.asRoot())
  expect(site.written().hosts).toEqual(expected.hosts)
  expect((await site.check()).ok).toBe(true)
})

test('upsd moves with its node, and other uses of the old address are pointed out', async () => {
  const { site, old } = await openMovedSite()
  appendFileSync(site.file, `ups: { units: [{ name: rack, server: ${old} }] } # on ${old}\n`)
  appendFileSync(site.file, `channels: [{ name: hook, type: webhook, url: "http://${old}:9/" }]\n`)
  const { output } = await site.setup('proxmox', { ...UNATTENDED, address: site.address() })
  expect(site.written().ups.units[0].server).toBe(site.address())
  const line = site.text().trimEnd().split('\n').length
  expect(output).toContain(`The configuration still uses ${old}. Check line ${line} afterwards.`)
})

test('the command that has moved a node can be repeated', async () => {
  const { site, expected } = await openMovedSite()
  const move = () => site.setup('proxmox', { ...UNATTENDED, address: site.address() })
  expect([(await move()).exit, (await move()).exit]).toEqual(['ok', 'ok'])
  expect(site.written()).toEqual(expected)
})

test('a member has moved if another server has its old address', async () => {
  const { site, expected, old } = await openMovedSite({}, 'pve3')
  await listen(createHttpsServer(selfSigned('other')), old)
  await site.setup('proxmox', { ...UNATTENDED, address: site.address('pve3') })
  expect(site.written()).toEqual(expected)
})

test('a lone node has not moved if another server has its old address, which may be its reinstalled original', async () => {
  const { site, old } = await openMovedSite()
  await listen(createHttpsServer(selfSigned('other')), old)
  const before = site.written()
  await site.setup('proxmox', { ...site.asRoot(), tokenId: 'watchdog@pve!clone' })
  const { hosts, proxmox } = site.written()
  expect([hosts[0], proxmox[0]]).toEqual([before.hosts[0], before.proxmox[0]])
})

test('two members that have swapped their addresses keep their own outlet and upsd', async () => {
  const { site, expected, old } = await openMovedSite({}, 'pve3')
  const [second, third] = [site.address('pve2'), site.address('pve3')]
  const swapped = site.text().replaceAll(second, third).replaceAll(old, second)
  for (const address of [second, undefined]) {
    writeFileSync(site.file, `${swapped}ups: { units: [{ name: rack, server: ${third} }] }\n`)
    await site.setup('proxmox', { ...UNATTENDED, address })
    expect(site.written()).toEqual({ ...expected, ups: { units: [{ name: 'rack', server: second }] } })
  }
})

test('a member that answers on another network than its cluster reports is left alone, without a question', async () => {
  const { site, old } = await openMovedSite({ proxmox: { hasPerNodeCertificates: false } })
  await forward(site, old)
  const { output } = await site.setup('proxmox', {}, [SAVE[0]])
  expect(output).toContain('The configuration is unchanged.')
})

test('a lone node is recognized although a hand-written configuration does not have its name', async () => {
  const { site } = await openMovedSite({ spec: LONE_NODE, proxmox: { hasPerNodeCertificates: false } })
  writeFileSync(
    site.file,
    site
      .text()
      .replace(/node: pve1,?\s+/, '')
      .replace('name: pve1', 'name: server'),
  )
  await site.setup('proxmox', { ...UNATTENDED, address: site.address() })
  expect(site.written().hosts).toMatchObject([{ name: 'server', address: site.address() }])
})

test('an endpoint whose host name does not lead to the moved node gets the new address', async () => {
  const { site, expected, old } = await openMovedSite()
  writeFileSync(site.file, site.text().replace(`${old}:8006`, 'localhost:9'))
  await site.setup('proxmox', { ...UNATTENDED, address: site.address() })
  expect(site.written()).toEqual(expected)
})

test('a host that has stayed behind its corrected endpoint is pointed out, and moved if the owner agrees', async () => {
  const { site, expected, old } = await openMovedSite()
  writeFileSync(site.file, site.text().replace(`//${old}`, `//${site.address()}`))
  expect((await site.setup('proxmox', UNATTENDED)).output).toContain(`pve1 is probed at ${old}, but`)
  await site.setup('proxmox', {}, [['Has pve1 moved', ENTER], ...SAVE])
  expect(site.written()).toEqual(expected)
})
