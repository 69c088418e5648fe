import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { cutOffViews, healthyViews } from '../../test/faces/cluster-situation.ts'
import { run } from '../../test/faces/command-line.ts'
import { FakeCluster } from '../../test/faces/fake-cluster.ts'
import { startTestServer, type TestServer } from '../../test/faces/serving.ts'
import type { HistoryPoint } from '../ports/cluster.ts'

let served: TestServer
let cluster: FakeCluster
beforeAll(async () => {
  served = await startTestServer()
})
afterAll(() => served.close())
beforeEach(() => {
  cluster = new FakeCluster(healthyViews())
  served.daemon.watched = [cluster]
  // The commands use the real clock.
  served.daemon.clock = { ...served.daemon.clock, wallMs: Date.now() }
})

const command = (args: readonly string[], env: Readonly<Record<string, string>> = {}) =>
  run(['--state-directory', served.directory, ...args], env)

describe('cluster', () => {
  it('cluster shows every cluster, or the named one', async () => {
    served.daemon.watched = [cluster, new FakeCluster({ ...healthyViews(), cluster: 'attic', ownName: 'attic' })]
    const both = await command(['cluster'])
    expect(both).toMatchObject({ code: 0, err: '' })
    expect(both.out).toMatch(/^Cluster home\nHA has given up on web1 \(100\)/)
    expect(both.out).toContain('\nCluster attic has quorum: 5 of 5 votes')
    expect((await command(['cluster', 'ATTIC'])).out).not.toContain('Cluster home')
  })

  it('cluster --json prints JSON', async () => {
    cluster.known = cutOffViews()
    const { clusters } = JSON.parse((await command(['cluster', 'lab', '--json'])).out)
    expect(clusters[0]).toMatchObject({ name: 'home', viewsAgree: false })
  })

  it('cluster lists the known clusters for an unknown name, or reports that there are none', async () => {
    expect(await command(['cluster', 'cellar'])).toMatchObject({
      code: 64,
      err: 'No Proxmox cluster called cellar is configured. Available cluster: home.\n',
    })
    served.daemon.watched = []
    const none = await command(['cluster'])
    expect(none.code).toBe(1)
    expect(none.err).toContain('No Proxmox cluster is configured')
  })
})

describe('guests', () => {
  it.each([
    [[], ['100', '101', '102', '103']],
    [
      ['--node', 'PVE2'],
      ['101', '103'],
    ],
    [['--tag', 'prod'], ['100']],
    [['--down'], []],
  ])('guests %j lists the matching guests', async (options, expected) => {
    const { out, code } = await command(['guests', ...options])
    expect(code).toBe(0)
    expect([...out.matchAll(/^qemu\/(\d+)/gm)].map((match) => match[1])).toEqual(expected)
    if (expected.length === 0) expect(out).toBe('No matching guests.\n')
  })

  it('guests --json prints JSON', async () => {
    const { clusters } = JSON.parse((await command(['guests', '--json', '--tag', 'web'])).out)
    expect(clusters[0].guests).toEqual([expect.objectContaining({ id: 'qemu/100', node: 'pve1', running: true })])
  })
})

describe('history', () => {
  beforeEach(() => {
    const nowS = Math.floor(Date.now() / 60_000) * 60
    const hour = Array.from({ length: 60 }, (_, index): HistoryPoint => {
      return { timeS: nowS - (60 - index) * 60, values: { cpu: 0.25, maxcpu: 4, loadavg: 1 } }
    })
    cluster.past = () => ({ ok: true, value: hour })
  })

  it('history charts the last hour of the cluster by default', async () => {
    const { out, err, code } = await command(['history', 'cpu'], { LANG: 'C.UTF-8' })
    expect({ err, code }).toEqual({ err: '', code: 0 })
    expect(out).toMatch(/^CPU of cluster home \(3 nodes\), weighted by cores\n/)
    expect(out).toContain('█')
    expect(out).toContain('min 25 %, avg 25 %, max 25 %')
    expect(out.replaceAll(/\n +/g, ' ')).toContain('each point is the average over 1 min (Proxmox timeframe: hour)')
  })

  it('history draws in ASCII on request, or if the locale is not UTF-8', async () => {
    for (const ended of [
      await command(['history', 'cpu', 'pve1'], { LANG: 'C' }),
      await command(['history', 'cpu', 'pve1', '--ascii'], { LANG: 'C.UTF-8' }),
    ]) {
      expect(ended.out).toMatch(/^CPU of pve1\n/)
      expect(ended.out).toContain('#')
      expect(ended.out).not.toContain('█')
    }
  })

  it('history requests data that reaches back to a time given in words', async () => {
    await command(['history', 'load', 'PVE2', '--at', '2d', '--max'])
    await command(['history', 'load', 'pve2', '--at', '-20m'])
    await command(['history', 'load', 'pve2', '--from', '3 weeks ago', '--to', 'yesterday'])
    expect(cluster.asked.map(({ timeframe, cf }) => [timeframe, cf])).toEqual([
      ['week', 'MAX'],
      ['hour', 'AVERAGE'],
      ['month', 'AVERAGE'],
    ])
  })

  it('history without arguments lists the metrics', async () => {
    const { out, code } = await command(['history'])
    expect([code, out.split('\n').map((line) => line.split(' ')[0])]).toEqual([
      0,
      ['cpu', 'mem', 'disk', 'net', 'load', ''],
    ])
  })

  it('history --json prints JSON', async () => {
    const answer = JSON.parse((await command(['history', 'cpu', 'pve1', '--json'])).out)
    expect(answer).toMatchObject({ target: 'node/pve1', metric: 'cpu', resolutionS: 60 })
  })

  it.each([
    [['history', 'cpu', '--at', 'soon'], /^--at soon: expected a time such as 2h \(ago\), 15:00/],
    [['history', 'cpu', '--at', 'now', '--from', '-2h'], /cannot be combined with/],
    [['history', 'cpu', '--from', '2999-01-01'], /is in the future/],
    [['history', 'cpu', '--from', '-1h', '--to', '-2h'], /--from must be before --to/],
    [['history', 'heat'], /Allowed choices are cpu, mem, disk, net, load/],
  ])('%j is a usage error', async (args, sentence) => {
    const ended = await command(args)
    expect(ended.code).toBe(64)
    expect(ended.err).toMatch(sentence)
  })

  it('history prints the error of the watchdog for an unknown target', async () => {
    const ended = await command(['history', 'cpu', 'pve9'])
    expect(ended).toMatchObject({ code: 1, err: 'Cluster home has no node, guest or storage called pve9.\n' })
  })
})
