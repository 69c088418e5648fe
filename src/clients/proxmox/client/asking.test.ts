import { setTimeout } from 'node:timers/promises'
import { afterEach, describe, expect, test } from 'vitest'
import { selfSigned } from '../../../../test/sockets/certificate.ts'
import { pveNodeScript } from '../../../../test/support/clients/proxmox/pve-node.ts'
import {
  PveServer,
  type ReceivedRequest,
  type ScriptedResponse,
} from '../../../../test/support/clients/proxmox/pve-server.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { OLD_CEPH_FLAGS } from '../../../core/migration/rows/power-outages.ts'
import type { ClusterAction } from '../../../core/state/features/cluster-actions.ts'
import type { WritableCluster } from '../../../ports/write-access.ts'
import { watchCluster } from '../watch.ts'

const key = selfSigned('pve')
const open: { close(): unknown }[] = []
afterEach(async () => {
  const servers = open.filter((each) => each instanceof PveServer)
  for (const each of open.splice(0).reverse()) await each.close()
  expect(servers.flatMap(({ violations }) => violations)).toEqual([])
})

type Change = (node: string, asked: ReceivedRequest) => ScriptedResponse | undefined

/** Starts watching pve1 and pve2, and waits until both have responded. */
async function cluster(change: Change = () => undefined) {
  const clock = new ManualClock()
  const nodes = ['pve1', 'pve2']
  const servers = await Promise.all(
    nodes.map((node) =>
      new PveServer(
        key,
        pveNodeScript(node, (asked) => change(node, asked)),
      ).start(),
    ),
  )
  open.push(...servers)
  const watch = watchCluster(
    {
      cluster: 'home',
      endpoints: servers.map(({ url }) => ({ url })),
      auth: { kind: 'token', id: 'watchdog@pve!eyes', secret: new InMemorySecret('x') },
      tls: { verify: false },
      pollMs: 15_000,
      timeoutMs: 10_000,
    },
    { clock, random: () => 0.5 },
  )
  open.push(watch)
  const known = () => nodes.every((node) => watch.views().views[node]?.replication !== undefined)
  while (!known()) await clock.settle()
  const [first, second] = servers as [PveServer, PveServer]
  return { clock, watch, first, second }
}

/** Advances the clock until the promise settles. */
async function whilePassing<T>(clock: ManualClock, pending: Promise<T>, stepMs = 500): Promise<T> {
  let done = false
  void pending.finally(() => {
    done = true
  })
  while (!done) {
    await clock.advance(stepMs)
    for (let turn = 0; turn < 10; turn += 1) await clock.settle()
  }
  return pending
}

const JOURNAL = (node: string) => `/nodes/${node}/journal`
const cursor = (i: number) => `s=ab;i=${i};b=cd;m=1;t=2;x=3`

describe('a journal', () => {
  const asked = (server: PveServer, node: string) =>
    server.getRequestsForPath(JOURNAL(node)).map(({ params }) => params)

  test('a journal is requested from the node’s own endpoint, by range, cursor or line count', async () => {
    const { watch, first } = await cluster()
    const before = asked(first, 'pve1').length
    await watch.journal('pve1', { sinceS: 10.5, untilS: 20 })
    await watch.journal('pve1', { startCursor: cursor(1), sinceS: 10 })
    await watch.journal('pve1', { lastEntries: 50 })
    await watch.journal('pve1', { lastEntries: 0 })
    await watch.journal('pve1', {})
    expect(asked(first, 'pve1').slice(before)).toEqual([
      { since: '10', until: '20' },
      { startcursor: cursor(1) },
      { lastentries: '50' },
      { lastentries: '1' },
      { lastentries: '1000' },
    ])
  })

  test('a journal query with a range and a line count returns the last lines of the range', async () => {
    const { watch } = await cluster()
    const part = await watch.journal('pve1', { sinceS: 1, lastEntries: 2 })
    expect(part).toMatchObject({ ok: true, value: { truncated: true, endCursor: expect.any(String) } })
    expect(part.ok && part.value.lines).toHaveLength(2)
  })

  test('a huge journal is truncated to its last complete lines, with the cursor to continue from', async () => {
    const lines = Array.from({ length: 20_000 }, (_, i) => `Nov 20 18:47:14 pve1 kernel: "${i}" \\ , ${'x'.repeat(80)}`)
    const data = [cursor(1), ...lines, cursor(2)]
    const { watch } = await cluster((_, { path }) => (path === JOURNAL('pve1') ? { data, gzip: true } : undefined))
    const part = await watch.journal('pve1', { sinceS: 1, maxBytes: 200_000 })
    if (!part.ok) throw new Error(part.sentence)
    expect(part.value).toMatchObject({ truncated: true, endCursor: cursor(2), bootId: 'cd' })
    expect(part.value.lines.length).toBeGreaterThan(1_000)
    expect(part.value.lines).toEqual(lines.slice(-part.value.lines.length))
  })

  test('reading an endless journal is aborted', async () => {
    const body = `{"data":["${'x'.repeat(4_000_000)}"]}`
    const { watch } = await cluster((_, { path }) => (path === JOURNAL('pve1') ? { body, gzip: true } : undefined))
    expect(await watch.journal('pve1', { sinceS: 1, maxBytes: 100_000 })).toMatchObject({
      ok: false,
      code: 'too-large',
    })
  })

  test('the journal of a node whose endpoint fails is read through another endpoint', async () => {
    const { watch, first, second } = await cluster((node, { path }) => {
      if (path !== JOURNAL('pve1') || node !== 'pve2') return undefined
      return { data: [cursor(1), 'proxied', cursor(2)] }
    })
    await first.close()
    expect(await watch.journal('pve1', { lastEntries: 1 })).toMatchObject({ ok: true, value: { lines: ['proxied'] } })
    expect(asked(second, 'pve1')).toEqual([{ lastentries: '1' }])
  })

  test('the journal of an unreachable node fails with the error of its own endpoint, not that of the proxy', async () => {
    const { watch, first } = await cluster((node, { path }) =>
      path === JOURNAL('pve1') && node === 'pve2' ? { status: 595, reason: 'No route to host' } : undefined,
    )
    await first.close()
    expect(await watch.journal('pve1', {})).toMatchObject({ ok: false, code: 'unreachable' })
  })

  test('a forbidden journal request is not retried on another endpoint', async () => {
    const { watch, second } = await cluster((_, { path }) =>
      /journal/.test(path) ? { status: 403, reason: 'Permission check failed (/nodes/pve1, Sys.Syslog)' } : undefined,
    )
    expect(await watch.journal('pve1', {})).toMatchObject({
      ok: false,
      code: 'forbidden',
      sentence: expect.stringMatching(/needs Sys\.Syslog on \/nodes\/pve1/),
    })
    expect(asked(second, 'pve1')).toEqual([])
  })
})

describe('history', () => {
  const hour = { timeframe: 'hour', cf: 'AVERAGE' } as const

  test('history can be read for a node, a guest on its current node, and a storage', async () => {
    const { watch, first, second } = await cluster((_, { path }) =>
      path.endsWith('/rrddata') ? { data: [{ time: 60, cpu: '0.5' }] } : undefined,
    )
    const point = { ok: true, value: [{ timeS: 60, values: { cpu: 0.5 } }] }
    expect(await watch.history({ ...hour, target: 'node/pve1' })).toEqual(point)
    expect(await watch.history({ ...hour, target: 'qemu/101' })).toEqual(point)
    expect(await watch.history({ ...hour, target: 'storage/pve2/local' })).toEqual(point)
    const rrd = (server: PveServer) => server.receivedRequests.filter(({ path }) => /rrddata/.test(path))
    expect(rrd(first).map(({ path, params }) => [path, params])).toEqual([['/nodes/pve1/rrddata', hour]])
    expect(rrd(second).map(({ path }) => path)).toEqual([
      '/nodes/pve2/qemu/101/rrddata',
      '/nodes/pve2/storage/local/rrddata',
    ])
  })

  test.each(['qemu/999', 'pool/x', 'node', 'node/', 'storage/pve1'])(
    'the history of %s is reported as not found',
    async (target) => {
      const { watch } = await cluster()
      expect(await watch.history({ ...hour, target })).toMatchObject({ ok: false, code: 'not-found' })
    },
  )
})

test('the privileges of the token are returned by path', async () => {
  const { watch } = await cluster()
  const outcome = await watch.permissions()
  expect(outcome.ok && outcome.value['/']).toContain('VM.PowerMgmt')
})

describe('starting a guest', () => {
  const UPID = 'UPID:pve1:000000E0:0004B660:6B009485:qmstart:100:watchdog@pve!eyes:'
  const start = (
    ends: readonly (ScriptedResponse | undefined)[],
    answer: ScriptedResponse = { data: UPID },
  ): Change => {
    let asked = 0
    return (_, { method, path }) => {
      if (method === 'POST') return answer
      if (!/\/tasks\/UPID/.test(path)) return undefined
      asked += 1
      return ends[Math.min(asked, ends.length) - 1]
    }
  }
  const running = { data: { status: 'running', upid: UPID } }
  const stopped = (exitstatus: string) => ({ data: { status: 'stopped', exitstatus, upid: UPID } })
  const begin = (watch: WritableCluster) => watch.runAction({ do: 'start-guest', guest: 'qemu/100', node: 'pve1' })

  test.each([
    ['OK', true],
    ['WARNINGS: 1', true],
    ['VM 100 already running', false],
  ])('starting a guest finishes when its task ends with %s', async (exitStatus, ok) => {
    const { watch, clock, first } = await cluster(start([running, running, stopped(exitStatus)]))
    expect(await whilePassing(clock, begin(watch))).toEqual({ ok: true, value: { upid: UPID, exitStatus, ok } })
    const posts = first.receivedRequests.filter(({ method }) => method === 'POST')
    expect(posts.map(({ path, params }) => [path, params])).toEqual([['/nodes/pve1/qemu/100/status/start', {}]])
  })

  test('a start task is still polled while its node is unreachable', async () => {
    const gone = { status: 595, reason: 'No route to host' }
    const { watch, clock } = await cluster(start([gone, gone, gone, stopped('OK')]))
    expect(await whilePassing(clock, begin(watch))).toMatchObject({ ok: true, value: { ok: true } })
  })

  test('waiting for a start task times out', async () => {
    const { watch, clock, first } = await cluster(start([running]))
    const pending = begin(watch)
    // The start request completes in real time, so the fake clock must not advance until then.
    while (!first.receivedRequests.some(({ path }) => path.includes('qmstart'))) {
      await clock.advance(50)
      await setTimeout(10)
    }
    const outcome = await whilePassing(clock, pending, 20_000)
    expect(outcome).toMatchObject({ ok: false, code: 'timeout', sentence: expect.stringMatching(/10 min.*may still/) })
  })

  test('a start request that may have arrived is not retried on another endpoint', async () => {
    const { watch, first, second } = await cluster(start([running], { disconnect: true }))
    expect(await begin(watch)).toMatchObject({ ok: false, code: 'unreachable' })
    const posts = [first, second].flatMap(({ receivedRequests }) =>
      receivedRequests.filter(({ method }) => method === 'POST'),
    )
    expect(posts).toHaveLength(1)
  })

  test('a start request that a node without quorum rejects is retried through a node with quorum', async () => {
    const { watch, clock } = await cluster((node, asked) => {
      const refusal = { status: 500, reason: 'cluster not ready - no quorum?', data: null }
      return start([stopped('OK')], node === 'pve1' ? refusal : { data: UPID })(node, asked)
    })
    expect(await whilePassing(clock, begin(watch))).toMatchObject({ ok: true, value: { ok: true } })
  })

  test('starting a guest with an invalid ID fails without a request', async () => {
    const { watch, first } = await cluster()
    expect(await watch.runAction({ do: 'start-guest', guest: '100/../101', node: 'pve1' })).toMatchObject({
      ok: false,
      code: 'not-found',
    })
    expect(first.receivedRequests.filter(({ method }) => method === 'POST')).toEqual([])
  })

  test('starting a guest fails if the response is not a task ID', async () => {
    const { watch } = await cluster(start([], { data: null }))
    expect(await begin(watch)).toMatchObject({ ok: false, code: 'malformed-answer' })
  })

  test('waiting for a start task ends when the caller cancels it', async () => {
    const { watch, clock } = await cluster(start([running]))
    const gone = new AbortController()
    const pending = watch.runAction({ do: 'start-guest', guest: 'qemu/100', node: 'pve1' }, gone.signal)
    await clock.advance(1_500)
    gone.abort()
    expect(await whilePassing(clock, pending)).toMatchObject({ ok: false, code: 'aborted' })
  })
})

test('HA is disarmed and armed with requests that match the API schema', async () => {
  const { watch, first, second } = await cluster((_, { method }) => (method === 'POST' ? { data: null } : undefined))
  expect(await watch.runAction({ do: 'quiet-ha', method: 'disarm' })).toEqual({ ok: true, value: undefined })
  expect(await watch.runAction({ do: 'arm-ha', method: 'disarm' })).toEqual({ ok: true, value: undefined })
  const posts = [first, second].flatMap(({ receivedRequests }) =>
    receivedRequests.filter(({ method }) => method === 'POST'),
  )
  expect(posts.map(({ path, params }) => [path, params])).toEqual([
    ['/cluster/ha/status/disarm-ha', { 'resource-mode': 'ignore' }],
    ['/cluster/ha/status/arm-ha', {}],
  ])
})

test('a forced stop of a guest uses the parameters that the Proxmox version supports', async () => {
  const upid = 'UPID:pve1:000000E0:0004B660:6B009485:qmstop:100:watchdog@pve!eyes:'
  const refusal = { status: 400, reason: 'Parameter verification failed.', data: null }
  const { watch, first, clock } = await cluster((_, { method, path, params }) => {
    if (method === 'POST') return params['overrule-shutdown'] === undefined ? { data: upid } : refusal
    return path.includes('/tasks/') ? { data: { status: 'stopped', exitstatus: 'OK', upid } } : undefined
  })
  const action = { do: 'stop-guest', node: 'pve1', guest: 'qemu/100', timeoutMs: 60_000, force: true } as const
  expect(await whilePassing(clock, watch.runAction(action))).toMatchObject({ ok: true, value: { ok: true } })
  const posts = first.receivedRequests.filter(({ method }) => method === 'POST')
  expect(posts.map(({ path, params }) => [path, params])).toEqual([
    ['/nodes/pve1/qemu/100/status/stop', { 'overrule-shutdown': '1' }],
    ['/nodes/pve1/qemu/100/status/stop', {}],
  ])
})

describe('an action', () => {
  const services = [
    { sid: 'vm:100', request: 'started' },
    { sid: 'vm:101', request: 'stopped' },
  ]
  const upid = 'UPID:pve1:000000E0:0004B660:6B009485:qmshutdown:100:watchdog@pve!eyes:'

  /** Every write gets the same response, and is recorded with the node that received it. */
  async function carriedOut(action: ClusterAction, answer: ScriptedResponse) {
    const writes: string[] = []
    const { watch } = await cluster((node, { method, path, params }) => {
      if (method === 'GET')
        return path.endsWith('/status') && path.includes('/tasks/')
          ? { data: { status: 'stopped', exitstatus: 'OK' } }
          : undefined
      writes.push(`${node}: ${method} ${decodeURIComponent(path)} ${new URLSearchParams(params)}`.trim())
      return answer
    })
    return { ok: (await watch.runAction(action)).ok, writes }
  }

  test.each<[ClusterAction, string[]]>([
    [
      { do: 'quiet-ha', method: 'disarm', mode: 'freeze' },
      ['pve1: POST /cluster/ha/status/disarm-ha resource-mode=freeze'],
    ],
    [
      { do: 'quiet-ha', method: 'ignore', services },
      ['pve1: PUT /cluster/ha/resources/vm:100 state=ignored', 'pve1: PUT /cluster/ha/resources/vm:101 state=ignored'],
    ],
    [
      { do: 'arm-ha', method: 'ignore', services },
      ['pve1: PUT /cluster/ha/resources/vm:100 state=started', 'pve1: PUT /cluster/ha/resources/vm:101 state=stopped'],
    ],
    [{ do: 'ceph-flags', set: true, flags: ['noout'] }, ['pve1: PUT /cluster/ceph/flags/noout value=1']],
    [
      { do: 'ceph-flags', set: false, flags: OLD_CEPH_FLAGS },
      OLD_CEPH_FLAGS.map((flag) => `pve1: PUT /cluster/ceph/flags/${flag} value=0`),
    ],
    [
      { do: 'stop-guest', node: 'pve1', guest: 'qemu/100', timeoutMs: 90_000 },
      ['pve1: POST /nodes/pve1/qemu/100/status/shutdown timeout=90&forceStop=1'],
    ],
    [{ do: 'shutdown-node', node: 'pve2', host: 'two', by: 'api' }, ['pve2: POST /nodes/pve2/status command=shutdown']],
    [{ do: 'wake', node: 'pve2', host: 'two' }, ['pve1: POST /nodes/pve2/wakeonlan']],
    [{ do: 'replicate', node: 'pve2', job: '100-0' }, ['pve2: POST /nodes/pve2/replication/100-0/schedule_now']],
  ])('the action %j makes its calls in order and stops at the first failure', async (action, writes) => {
    expect(await carriedOut(action, { data: upid })).toEqual({ ok: true, writes })
    expect(await carriedOut(action, { status: 403, data: null })).toEqual({ ok: false, writes: writes.slice(0, 1) })
  })
})
