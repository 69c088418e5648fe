import { afterEach, describe, expect, test } from 'vitest'
import { selfSigned } from '../../../test/sockets/certificate.ts'
import { buildClusterStatus, pveNodeScript } from '../../../test/support/clients/proxmox/pve-node.ts'
import {
  PveServer,
  type ResponseScript,
  type ScriptedResponse,
} from '../../../test/support/clients/proxmox/pve-server.ts'
import { recordedData, recordedText } from '../../../test/support/clients/proxmox/recorded.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { WritableCluster } from '../../ports/write-access.ts'
import { watchCluster } from './watch.ts'

const POLL_MS = 15_000
const key = selfSigned('pve')
const HANGS: ScriptedResponse = { delayUntil: new Promise(() => {}) }
const NODES = ['pve1', 'pve2', 'pve3']
const SECRET = '11111111-2222-3333-4444-555555555555'

const open: { close(): unknown }[] = []
afterEach(async () => {
  for (const each of open.splice(0).reverse()) await each.close()
})

type Site = { readonly clock: ManualClock; readonly servers: readonly PveServer[]; readonly watch: WritableCluster }

async function site(scripts: readonly ResponseScript[], nodes: readonly (string | undefined)[] = []): Promise<Site> {
  const clock = new ManualClock()
  const servers = await Promise.all(scripts.map((script) => new PveServer(key, script).start()))
  open.push(...servers)
  const watch = watchCluster(
    {
      cluster: 'home',
      endpoints: servers.map(({ url }, i) => ({ url, ...(nodes[i] === undefined ? {} : { node: nodes[i] }) })),
      auth: { kind: 'token', id: 'watchdog@pve!eyes', secret: new InMemorySecret(SECRET) },
      tls: { verify: false },
      pollMs: POLL_MS,
      timeoutMs: 10_000,
    },
    { clock, random: () => 0.5 },
  )
  open.push(watch)
  return { clock, servers, watch }
}

/** Advances the clock in steps, and gives all servers time to respond before each step. */
async function until({ clock }: Site, condition: () => boolean, stepMs = 0): Promise<void> {
  while (!condition()) await clock.advance(stepMs)
}

async function pass(each: Site, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 250) {
    await each.clock.advance(250)
    for (let turn = 0; turn < 10; turn += 1) await each.clock.settle()
  }
}

const healthy = () => site(NODES.map((node) => pveNodeScript(node)))

/** Waits until all nodes have responded to the initial requests. */
const settled = (each: Site, nodes = NODES) =>
  until(each, () => nodes.every((node) => each.watch.views().views[node]?.replication !== undefined))

describe('three nodes', () => {
  test('each node has its own view, and expensive sections are polled on only one node', async () => {
    const each = await healthy()
    let notified = 0
    each.watch.subscribe(() => {
      notified += 1
    })
    await settled(each)
    await until(each, () => Object.values(each.watch.views().views).some(({ votes }) => votes !== undefined))
    const views = each.watch.views()
    expect(views).toMatchObject({ cluster: 'home', ownName: 'lab', unreached: {} })
    expect(Object.keys(views.views)).toEqual(NODES)
    for (const [i, node] of NODES.entries()) {
      expect(views.views[node]).toMatchObject({ node, endpoint: each.servers[i]?.url })
      expect(views.views[node]?.status?.value.members.find(({ local }) => local)?.name).toBe(node)
      expect(views.views[node]?.own?.value.bootId).toBe('571ed45b8fdd4c1e8ffb25745dce631b')
      expect(views.views[node]?.own?.value.clockS).toBeTypeOf('number')
    }
    expect(Object.values(views.views).filter(({ votes }) => votes !== undefined)).toHaveLength(1)
    expect(each.servers.flatMap(({ violations }) => violations)).toEqual([])
    expect(each.watch.endpoints().map(({ node, ok }) => [node, ok])).toEqual(NODES.map((node) => [node, true]))
    expect(notified).toBeGreaterThan(0)
  })

  const countGuestLists = ({ servers }: Site) =>
    servers.map((server) => server.receivedRequests.filter(({ path }) => path === '/cluster/resources').length)

  test('the nodes are polled in turn, and a delay can be made to end with the poll of one', async () => {
    const each = await healthy()
    await settled(each)
    await each.clock.advance(1_000)
    const alignAll = (delayMs: number) => NODES.map((node) => each.watch.alignDelayMs(node, delayMs))
    expect(alignAll(POLL_MS)).toEqual([13_700, 8_800, 3_900])
    expect(alignAll(2 * POLL_MS)).toEqual([28_400, 23_500, 18_600])
    expect(alignAll(5_000)).toEqual([5_000, 5_000, 5_000])
    expect(each.watch.alignDelayMs('pve4', POLL_MS)).toBe(POLL_MS)
  })

  test('a list of guests that another node has just sent is not requested again, unless the node lacks quorum', async () => {
    let quorate = 1
    const status = ({ path }) =>
      path === '/cluster/status' ? { data: buildClusterStatus('pve3', { quorate }) } : undefined
    const each = await site([pveNodeScript('pve1'), pveNodeScript('pve2'), pveNodeScript('pve3', status)])
    const pollAfterRefresh = async () => {
      await pass(each, POLL_MS - 3_000)
      await each.watch.refresh(['status', 'resources'])
      const { ha } = each.watch.views().views.pve3
      const before = countGuestLists(each)
      await pass(each, 3_000)
      await until(each, () => each.watch.views().views.pve3.ha.at.monoMs > ha.at.monoMs)
      return countGuestLists(each).map((count, index) => count - before[index])
    }
    await until(each, () => NODES.every((node) => each.watch.views().views[node]?.ha !== undefined))
    // The third node is polled a third of an interval after the first.
    await pass(each, POLL_MS / 3)
    expect(await pollAfterRefresh()).toEqual([0, 0, 0])
    quorate = 0
    expect(await pollAfterRefresh()).toEqual([0, 0, 1])
  })

  test.each([
    ['the first five', 200, [1, 1, 1, 1, 1, 0, 0]],
    ['all, if those fail', 500, [1, 1, 1, 1, 1, 1, 1]],
  ])('of seven nodes, a refresh asks %s for the list of guests', async (_, status, expected) => {
    const nodes = Array.from({ length: 7 }, (_, index) => `pve${index + 1}`)
    const members = (own) =>
      nodes.map((name, nodeid) => ({ type: 'node', name, nodeid, online: 1, local: Number(name === own) }))
    const each = await site(
      nodes.map((node, index) =>
        pveNodeScript(node, ({ path }) => {
          if (path === '/cluster/status')
            return { data: [{ type: 'cluster', name: 'lab', quorate: 1 }, ...members(node)] }
          return path === '/cluster/resources' && index < 5 && status !== 200
            ? { status, body: '{"data":null}' }
            : undefined
        }),
      ),
    )
    await until(each, () => nodes.every((node) => each.watch.views().views[node]?.ha !== undefined))
    const before = countGuestLists(each)
    await each.watch.refresh(['resources'])
    expect(countGuestLists(each).map((count, index) => count - before[index])).toEqual(expected)
  })

  test('views are immutable, so a later poll produces a new object', async () => {
    const each = await healthy()
    await settled(each)
    const before = each.watch.views()
    const status = before.views.pve1?.status
    expect(each.watch.views()).toBe(before)
    await each.watch.refresh(['status'])
    expect(each.watch.views()).not.toBe(before)
    expect(before.views.pve1?.status).toBe(status)
  })

  test('the view has a new status while the rest of its batch hangs', async () => {
    const each = await site([pveNodeScript('pve1')])
    await settled(each, ['pve1'])
    await pass(each, 5_000)
    const [server] = each.servers
    const { promise, resolve } = Promise.withResolvers()
    server.script = ({ path }) =>
      path === '/cluster/status' ? { data: buildClusterStatus('pve1'), delayUntil: promise } : HANGS
    const countRequests = (path) => server.getRequestsForPath(path).length
    const [statusCount, resourcesCount] = ['/cluster/status', '/cluster/resources'].map(countRequests)
    while (countRequests('/cluster/status') === statusCount) await pass(each, 250)
    const before = each.watch.views().views.pve1.status
    resolve()
    await until(each, () => countRequests('/cluster/resources') > resourcesCount, 1)
    expect(each.watch.views().views.pve1.status.at.monoMs).toBeGreaterThan(before.at.monoMs)
  })

  test('a guest keeps its name and stays a template when Proxmox no longer reports them', async () => {
    const bare = { type: 'qemu', vmid: 102, node: 'pve3', status: 'unknown' }
    let row: object = { ...bare, status: 'stopped', name: 'base', template: 1 }
    const each = await site([
      pveNodeScript('pve1', ({ path }) => (path === '/cluster/resources' ? { data: [row] } : undefined)),
    ])
    await settled(each, ['pve1'])
    const guestAfter = async (next: object) => {
      row = next
      await each.watch.refresh(['resources'])
      return each.watch.views().views.pve1?.resources?.value.guests[0]
    }
    await guestAfter(row)
    await guestAfter(bare)
    expect(await guestAfter(bare)).toMatchObject({ name: 'base', template: true, status: 'unknown' })
    expect(await guestAfter({ ...bare, name: 'web', template: 0 })).toMatchObject({ name: 'web', template: false })
    // A new guest may take the VMID of a deleted one.
    await guestAfter({})
    expect(await guestAfter(bare)).toMatchObject({ name: '102' })
  })

  test('one poll of a node uses one or two connections', async () => {
    const each = await healthy()
    await settled(each)
    expect(each.servers[0]?.receivedRequests.length).toBeGreaterThan(10)
    expect(each.servers[0]?.connections).toBeLessThanOrEqual(4)
  })

  test('a closed watch sends no requests and notifies no listeners', async () => {
    const each = await healthy()
    await settled(each)
    let notified = 0
    each.watch.subscribe(() => {
      notified += 1
    })
    await each.watch.close()
    const asked = each.servers.map((server) => server.receivedRequests.length)
    await pass(each, 60_000)
    expect(each.servers.map((server) => server.receivedRequests.length)).toEqual(asked)
    expect(notified).toBe(0)
    expect(await each.watch.journal('pve1', {})).toMatchObject({ ok: false, code: 'aborted' })
  })
})

describe('an unresponsive node', () => {
  test('an unresponsive node does not delay the others, and its own view is kept with its age', async () => {
    const each = await healthy()
    await settled(each)
    const [, , dead] = each.servers
    if (dead !== undefined) dead.script = () => HANGS
    await pass(each, 30_000)
    for (let i = 0; i < 8; i += 1) {
      await pass(each, 15_000)
      const now = each.clock.now().monoMs
      const { views } = each.watch.views()
      for (const node of ['pve1', 'pve2']) {
        for (const section of ['status', 'resources', 'ha'] as const) {
          expect(now - (views[node]?.[section]?.at.monoMs ?? 0)).toBeLessThan(2 * POLL_MS)
        }
      }
    }
    const gone = each.watch.views().views.pve3
    expect(gone?.errors.status).toMatchObject({ code: 'timeout', sentence: expect.stringMatching(/^pve3 .*10 s/) })
    expect(gone?.resources?.value.guests).toHaveLength(4)
    expect(each.watch.endpoints()[2]).toMatchObject({ node: 'pve3', ok: false, lastError: { code: 'timeout' } })
  })

  test('another node with quorum takes over the expensive sections from an unresponsive node', async () => {
    const each = await healthy()
    await settled(each)
    const holder = () =>
      each.servers.findIndex((server) => server.getRequestsForPath('/cluster/config/nodes').length > 0)
    await until(each, () => holder() !== -1)
    const first = holder()
    const others = each.servers.filter((_, i) => i !== first)
    const [isolated, survivor] = others
    if (isolated !== undefined) {
      isolated.script = pveNodeScript(NODES[each.servers.indexOf(isolated)] ?? '', ({ path }) =>
        path === '/cluster/status' ? { data: buildClusterStatus('pve2', { quorate: 0 }, ['pve1', 'pve3']) } : undefined,
      )
    }
    await each.servers[first]?.close()
    await until(each, () => (survivor?.getRequestsForPath('/cluster/config/nodes').length ?? 0) > 0, 1_000)
    expect(isolated?.getRequestsForPath('/cluster/config/nodes')).toHaveLength(0)
  })

  test('a node that never responds is reported as unreached', async () => {
    const each = await site([pveNodeScript('pve1'), () => ({ status: 401, reason: 'invalid token value!' })])
    await settled(each, ['pve1'])
    const { unreached, views } = each.watch.views()
    expect(Object.keys(views)).toEqual(['pve1'])
    expect(unreached[each.servers[1]?.url ?? '']).toMatchObject({
      code: 'unauthorized',
      sentence: expect.stringMatching(/invalid token value/),
    })
    expect(JSON.stringify([views, unreached, each.watch.stats(), each.watch.endpoints()])).not.toContain(SECRET)
  })
})

describe('endpoint identity', () => {
  test('an endpoint of another cluster is reported, its data is ignored, and only its status is polled', async () => {
    const other: ResponseScript = ({ path }) =>
      path === '/cluster/status'
        ? {
            data: [
              { type: 'cluster', name: 'prod', quorate: 1 },
              { type: 'node', name: 'x', local: 1, online: 1 },
            ],
          }
        : { data: [] }
    const each = await site([pveNodeScript('pve1'), other, pveNodeScript('pve2')])
    await settled(each, ['pve1', 'pve2'])
    await pass(each, 30_000)
    const { views, unreached, ownName } = each.watch.views()
    expect(Object.keys(views)).toEqual(['pve1', 'pve2'])
    expect(ownName).toBe('lab')
    expect(Object.entries(unreached)).toEqual([
      [
        each.servers[1]?.url,
        expect.objectContaining({ code: 'wrong-cluster', sentence: expect.stringMatching(/'prod'.*'lab'/) }),
      ],
    ])
    expect(each.watch.endpoints()[1]).toMatchObject({ ok: false, lastError: { code: 'wrong-cluster' } })
    const paths = new Set(each.servers[1]?.receivedRequests.slice(-2).map(({ path }) => path))
    expect(paths).toEqual(new Set(['/cluster/status']))
  })

  test('a second address of a node is fully polled only while the first is not responding', async () => {
    const each = await site([pveNodeScript('pve1'), pveNodeScript('pve1')])
    await settled(each, ['pve1'])
    const [first, second] = each.servers
    expect(each.watch.views().views.pve1?.endpoint).toBe(first?.url)
    await pass(each, 30_000)
    const spared = second?.getRequestsForPath('/cluster/resources').length
    await first?.close()
    await until(each, () => each.watch.views().views.pve1?.endpoint === second?.url, 1_000)
    await until(each, () => (second?.getRequestsForPath('/cluster/resources').length ?? 0) > (spared ?? 0), 1_000)
    expect(each.watch.views().views.pve1?.errors.status).toBeUndefined()
  })

  test('members without an endpoint are listed once every endpoint has been identified', async () => {
    const each = await site([pveNodeScript('pve1'), pveNodeScript('pve2')])
    await settled(each, ['pve1', 'pve2'])
    expect(each.watch.endpoints()[2]).toEqual({
      endpoint: '',
      node: 'pve3',
      ok: false,
      lastError: { code: 'not-found', sentence: expect.stringMatching(/^pve3 \(10\.99\.0\.3\) is a member/) },
    })
    const mute = await site([pveNodeScript('pve1'), () => HANGS])
    await settled(mute, ['pve1'])
    expect(mute.watch.endpoints()).toHaveLength(2)
  })

  test('an endpoint that is a different node than configured is reported as unreached', async () => {
    const each = await site([pveNodeScript('pve1'), pveNodeScript('pve2')], ['pve1', 'pve3'])
    await settled(each, ['pve1'])
    await until(each, () => Object.keys(each.watch.views().unreached).length === 1)
    expect(Object.values(each.watch.views().unreached)[0]).toMatchObject({
      code: 'wrong-cluster',
      sentence: expect.stringMatching(/configured as pve3 but identifies itself as pve2/),
    })
  })
})

/** Versions before pve-ha-manager 5.1.3 have no fencing entry. */
const withoutFencing = () =>
  (recordedData('healthy/cluster_ha_status_current') as { type: string }[]).filter(({ type }) => type !== 'fencing')

test('HA that reports its fencing state can be disarmed, regardless of the release number', async () => {
  const release: ResponseScript = (asked) => {
    if (asked.path === '/version') return { data: { version: '9.1.9', release: '9.1', repoid: '513c62be' } }
    return asked.method === 'POST' ? { data: null } : pveNodeScript('pve1')(asked)
  }
  const each = await site([release])
  await settled(each, ['pve1'])
  await until(each, () => each.watch.views().views.pve1?.version !== undefined)
  expect(await each.watch.runAction({ do: 'quiet-ha', method: 'disarm', mode: 'freeze' })).toEqual({
    ok: true,
    value: undefined,
  })
})

test('calls that an older version does not support fail only their own sections', async () => {
  const old: ResponseScript = (asked) => {
    if (asked.path === '/version') return { data: { version: '7.4-17', release: '7.4', repoid: '513c62be' } }
    if (/qdevice|certificates/.test(asked.path)) return undefined
    if (asked.path === '/cluster/ha/status/current') return { data: withoutFencing() }
    return /manager_status/.test(asked.path) ? undefined : pveNodeScript('pve1')(asked)
  }
  const each = await site([(asked) => (/qdevice|manager_status/.test(asked.path) ? undefined : old(asked))])
  await settled(each, ['pve1'])
  await until(each, () => each.watch.views().views.pve1?.version !== undefined)
  const view = each.watch.views().views.pve1
  expect(view?.errors.qdevice?.code).toBe('not-supported')
  expect(view?.ha?.value).toMatchObject({ quorate: true, nodeStates: {} })
  expect(await each.watch.runAction({ do: 'quiet-ha', method: 'disarm', mode: 'freeze' })).toMatchObject({
    ok: false,
    code: 'not-supported',
    sentence: expect.stringMatching(/5\.1\.3 or later, but pve1 \(Proxmox VE 7\.4-17\) has an older version/),
  })
  expect(each.servers[0]?.receivedRequests.filter(({ method }) => method === 'POST')).toEqual([])
})

test('a node without quorum fails its replication section and reports the rest', async () => {
  const isolated: ResponseScript = ({ path }) => {
    if (path === '/cluster/status') return { data: buildClusterStatus('pve3', { quorate: 0 }, ['pve1', 'pve2']) }
    if (!path.endsWith('/replication')) return undefined
    return { status: 500, reason: "cfs-lock 'file-replication_cfg' error: no quorum!", body: '{"data":null}' }
  }
  const each = await site([pveNodeScript('pve3', isolated)])
  await until(each, () => each.watch.views().views.pve3?.errors.replication !== undefined)
  const view = each.watch.views().views.pve3
  expect(view?.errors.replication?.code).toBe('no-quorum')
  expect(view?.status?.value.quorate).toBe(false)
  expect(view?.own?.value.uptimeS).toBe(3397)
})

test('a recorded journal is read with its cursors', async () => {
  const each = await site([pveNodeScript('pve1')])
  await settled(each, ['pve1'])
  const part = await each.watch.journal('pve1', { lastEntries: 5 })
  expect(part).toMatchObject({ ok: true, value: { truncated: false, bootId: '571ed45b8fdd4c1e8ffb25745dce631b' } })
  expect(recordedText('healthy/nodes_pve1_journal_lastentries_5')).toContain(part.ok && part.value.lines[0])
  expect(each.servers[0]?.violations).toEqual([])
})

test('the command that grants privileges keeps read access, and does not pass Sys.Console on to the nodes', async () => {
  const { watch } = await healthy()
  const needs = [
    { path: '/vms', anyOf: ['VM.GuestAgent.Audit'], below: true },
    { path: '/vms', anyOf: ['VM.Replicate'], below: true },
    { path: '/', anyOf: ['Sys.Console'], below: false },
  ]
  const grantees = "--users watchdog@pve --tokens 'watchdog@pve!eyes'"
  expect(watch.checkSource?.grantCommand(needs).split('`')[1]?.split('; ')).toEqual([
    'pveum role add ProxmoxWatchdogVMReplicate --privs VM.Replicate',
    `pveum acl modify /vms ${grantees} --roles PVEAuditor,ProxmoxWatchdogVMReplicate`,
    'pveum role add ProxmoxWatchdogSysConsole --privs Sys.Console',
    `pveum acl modify / ${grantees} --roles PVEAuditor`,
    `pveum acl modify / ${grantees} --roles ProxmoxWatchdogSysConsole --propagate 0`,
  ])
})

describe('a node without an endpoint', () => {
  const isForPve3 = ({ path }) => path.startsWith('/nodes/pve3/')
  /** pve1 has the only endpoint, and `forward` replaces what pve3 responds through it. */
  const withRelay = (forward: ResponseScript, listOffline = () => ['pve2']) =>
    site([
      pveNodeScript('pve1', (request) => {
        if (request.path === '/cluster/status') return { data: buildClusterStatus('pve1', {}, listOffline()) }
        return isForPve3(request) ? forward(request) : undefined
      }),
    ])

  test('its storages are read through a peer while it is online, and it does not count as responding', async () => {
    const offline = ['pve2']
    const each = await withRelay(pveNodeScript('pve3'), () => offline)
    await until(each, () => each.watch.views().relayed?.pve3?.storage !== undefined)
    const { nodes, storages } = buildClusterModel(each.watch.views(), each.clock.now())
    expect(storages.find(({ node }) => node === 'pve3')?.isFromNode).toBe(true)
    expect(nodes[2]).toMatchObject({ hasResponded: false, viewQuality: 'silent', own: undefined, errors: {} })
    expect(each.servers[0].getRequestsForPath('/nodes/pve2/storage')).toEqual([])
    offline.push('pve3')
    await until(each, () => each.watch.views().relayed?.pve3?.storage === undefined, 250)
  })

  test('its storages are not read again before their interval has passed', async () => {
    const each = await withRelay(pveNodeScript('pve3'))
    await until(each, () => each.watch.views().relayed?.pve3?.storage !== undefined)
    await each.watch.refresh(['status'])
    await pass(each, 1_000)
    await each.watch.refresh(['status'])
    expect(each.servers[0].getRequestsForPath('/nodes/pve3/storage')).toHaveLength(1)
  })

  test('its failures are not those of the peer', async () => {
    const each = await withRelay(() => ({ status: 595, reason: 'Connection refused' }))
    await until(each, () =>
      each.watch.stats().some(({ section, errors }) => section === 'relayed' && errors['peer-unreachable']),
    )
    expect(each.watch.endpoints()[0]).toMatchObject({ node: 'pve1', ok: true })
    expect(Object.values(each.watch.views().views.pve1.errors).map(({ code }) => code)).not.toContain(
      'peer-unreachable',
    )
  })

  test('requests that hang on it do not hold up the polls of the peer', async () => {
    const each = await withRelay(() => HANGS)
    const countHanging = () => each.servers[0].getRequestsForPath('/nodes/pve3/storage').length
    await until(each, () => countHanging() === 1)
    for (let count = 0; count < 10; count += 1) void each.watch.storages('pve3')
    await until(each, () => countHanging() >= 4)
    // The clock stands still, so a refresh that had to wait for a timeout would never end.
    await each.watch.refresh(['status', 'resources', 'storage', 'guests'])
    expect(each.watch.endpoints()[0].ok).toBe(true)
  })

  test.each([[NODES], [[]]])('a node whose endpoint has never responded is read likewise: %j', async (nodes) => {
    const forward: ResponseScript = (request) => (isForPve3(request) ? pveNodeScript('pve3')(request) : undefined)
    const refuse = () => ({ status: 595, reason: 'Connection refused' })
    const each = await site([pveNodeScript('pve1', forward), pveNodeScript('pve2', forward), refuse], nodes)
    await until(each, () => each.watch.endpoints()[2].lastError !== undefined)
    await each.watch.refresh(['status', 'resources'])
    expect(Object.keys(each.watch.views().relayed ?? {})).toEqual(['pve3'])
    each.servers[2].script = pveNodeScript('pve3')
    await each.watch.refresh(['status'])
    await each.watch.refresh(['resources'])
    expect(each.watch.views().relayed).toEqual({})
  })

  test('nothing is read through a peer while the first request to an endpoint is under way', async () => {
    const each = await site([pveNodeScript('pve1'), pveNodeScript('pve2'), () => HANGS], NODES)
    await settled(each, ['pve1', 'pve2'])
    expect(each.watch.views().relayed).toEqual({})
  })
})
