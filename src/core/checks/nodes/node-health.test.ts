import { describe, expect, test } from 'vitest'
import {
  type CheckScenario,
  evaluateCheck,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import {
  ago,
  buildClusterViews,
  NOW,
  nodeStatus,
  type TestClusterSpec,
  timedReading,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import type { NodeStatusReading, NodeView } from '../../cluster/types.ts'
import { corosyncLinks } from './corosync-links.ts'
import { nodePressure, zfsCacheReading } from './pressure.ts'
import { essentialServices } from './services.ts'

const onPve1 = (view: Partial<NodeView>): TestClusterSpec => ({ specs: { pve1: { view } } })
const firing = (name: string, subject: string, agoS = 900) => [{ name, subject, firing: true, since: ago(agoS) }]

describe('essential services', () => {
  const service = (name: string, state = 'dead', unitState = 'enabled') => ({ name, state, unitState })
  const failing = (services: ReturnType<typeof service>[], cluster: TestClusterSpec = {}, scene: CheckScenario = {}) =>
    evaluateCheck(essentialServices, {
      cluster: { ...onPve1({ services: timedReading(services) }), ...cluster },
      ...scene,
    }).failing

  test.each(['dead', 'failed', 'auto-restart', 'unknown'])('pvescheduler in the state %s is not running', (state) => {
    expect(failing([service('pvescheduler', state)])).toEqual(['PveServiceDown home/pve1/pvescheduler'])
  })

  test('services that are turned off, not installed, optional or replaced raise no alert', () => {
    const off = [
      service('pve-firewall', 'dead', 'masked'),
      service('sshd', 'dead', 'disabled'),
      service('cron', 'dead', 'not-found'),
    ]
    expect(failing([...off, service('ksmtuned'), service('chrony'), service('systemd-timesyncd', 'running')])).toEqual(
      [],
    )
  })

  test('corosync is needed only in a cluster, and the HA daemons only with HA services', () => {
    const dead = [service('corosync'), service('pve-ha-lrm')]
    expect(failing(dead, { nodes: ['pve1'] })).toEqual([])
    expect(failing(dead, { ha: { services: [{ sid: 'vm:100', node: 'pve2', state: 'started' }] } })).toHaveLength(2)
  })

  test('a list from the shutdown or the boot of a node, or from its update, raises no alert', () => {
    const dead = [service('pvescheduler')]
    const readAndUp = (ageS: number, uptimeS: number) =>
      onPve1({ services: timedReading(dead, ageS), own: timedReading(nodeStatus({ uptimeS })) })
    expect(failing(dead, readAndUp(900, 600))).toEqual([])
    expect(failing(dead, readAndUp(280, 300))).toEqual([])
    expect(failing(dead, {}, { evidence: { nodesExpectedDown: ['pve1'] } })).toEqual([])
  })

  test('the alert about a service does not end because the list cannot be read', () => {
    const open = firing('PveServiceDown', 'home/pve1/pvestatd')
    const resolved = (ageS: number) =>
      evaluateCheck(essentialServices, {
        open,
        cluster: onPve1({ services: timedReading([service('pvestatd', 'running')], ageS) }),
      }).resolved.length
    expect([5, 7_200].map(resolved)).toEqual([1, 0])
  })
})

describe('memory and root disks', () => {
  const using = (own: Partial<NodeStatusReading>) =>
    onPve1({ own: timedReading(nodeStatus({ memoryMaxBytes: 100, rootTotalBytes: 100, ...own })) })

  test('the alert about a full root disk has the share that is free', () => {
    const { observations } = evaluateCheck(nodePressure, { cluster: using({ memoryBytes: 1, rootUsedBytes: 93 }) })
    expect(observations[0]?.facts).toEqual({ freeRatio: 0.07 })
  })

  test.each([
    [99.5, 499, true],
    [99.4, 0, false],
    [99.9, 500, false],
  ])('a root disk at %s %% with %i MiB available is out of space: %s', (rootUsedBytes, mebibytes, isOut) => {
    const cluster = using({ memoryBytes: 1, rootUsedBytes, rootAvailableBytes: mebibytes * 2 ** 20 })
    expect(evaluateCheck(nodePressure, { cluster }).failing.includes('PveNodeRootDiskOutOfSpace home/pve1')).toBe(isOut)
  })

  test('memory and a root disk over their thresholds are reported, unless an override for the node allows it', () => {
    const cluster = using({ memoryBytes: 96, rootUsedBytes: 91 })
    const settings = { overrides: [{ node: 'pve1', thresholds: { nodeMemory: 98, rootDiskFull: 95 } }] }
    expect(evaluateCheck(nodePressure, { cluster }).failing).toEqual([
      'PveNodeMemoryHigh home/pve1',
      'PveNodeRootDiskFull home/pve1',
    ])
    expect(evaluateCheck(nodePressure, { cluster, settings }).failing).toEqual([])
  })

  test.each([
    [40, 0],
    [3, 1],
    [undefined, 1],
  ])('a full node whose ZFS cache takes %s %% of the memory raises %i alerts', (arcsize, alerts) => {
    const cluster = using({ memoryBytes: 97 })
    const clusters = [buildClusterModel(buildClusterViews(cluster), NOW)]
    const { value } = runReadingWithResponses(
      zfsCacheReading,
      { '/nodes/pve1/rrddata': [{ arcsize }, { time: 1 }] },
      { clusters },
    )
    expect(evaluateCheck(nodePressure, { cluster, readings: [[zfsCacheReading, 'pve1', value]] }).failing).toHaveLength(
      alerts,
    )
  })
})

describe('corosync links', () => {
  const DOWN = ['PveCorosyncLinkDown home/1']
  const line = (minute: number, second: number, text: string) =>
    `Feb 27 11:${String(minute).padStart(2, '0')}:${String(second).padStart(2, '0')} pve1 corosync[70]:   [KNET  ] ${text}`
  const down = (link: number, minute = 0, peer = 2) => line(minute, 0, `link: host: ${peer} link: ${link} is down`)
  const up = (link: number, minute = 0, peer = 2) => line(minute, 5, `rx: host: ${peer} link: ${link} is up`)
  const lost = (minute = 0) => line(minute, 0, 'host: host: 2 has no active links')
  const judged = (pve1: string[], scene: CheckScenario = {}) =>
    evaluateCheck(corosyncLinks, { journal: { pve1 }, ...scene })

  test('one bad cable raises one alert, which names its node', () => {
    const journal = { pve1: [down(1)], pve2: [down(1, 0, 1), down(1, 0, 3)], pve3: [down(1)] }
    expect(evaluateCheck(corosyncLinks, { journal }).observations).toMatchObject([
      { subject: 'home/1', sentence: 'Corosync link 1 is down from pve2 to pve1 and pve3.' },
    ])
  })

  test('the reboot of a peer raises no alert, unless one of its links does not come back', () => {
    const leaving = [down(0), down(1), lost()]
    const joined = line(3, 0, 'link: Resetting MTU for link 1 because host 2 joined')
    expect(judged(leaving).failing).toEqual([])
    expect(judged([...leaving, up(0, 3), joined]).failing).toEqual([])
    expect(judged([...leaving, up(0, 3)]).failing).toEqual(DOWN)
  })

  test('the alert about a link ends only when that link to that peer is up, or was removed', () => {
    const resolved = (...lines: string[]) => judged(lines, { open: firing('PveCorosyncLinkDown', 'home/1') }).resolved
    expect(resolved()).toEqual([])
    expect(resolved(down(1), up(0), up(1, 0, 3))).toEqual([])
    expect(resolved(down(1), down(0), lost())).toEqual([])
    expect(resolved(down(1), up(1))).toEqual(DOWN)
    expect(resolved(down(1), line(1, 0, 'Configured link number 0: local addr: 10.0.0.1, port=5405'))).toEqual(DOWN)
  })

  test('four short drops within an hour are flapping, but three are not, nor are four reboots', () => {
    const drops = (minutes: number[], forMinutes = 0) =>
      minutes.flatMap((at) => [down(0, at), lost(at), up(0, at + forMinutes)])
    expect(judged(drops([0, 10, 20, 30])).failing).toEqual(['PveCorosyncLinkFlapping home/0'])
    expect(judged(drops([0, 10, 20, 20])).failing).toEqual([])
    expect(judged(drops([0, 10, 20, 30], 2)).failing).toEqual([])
  })

  test('the alert about flapping ends after an hour without a drop', () => {
    const open = firing('PveCorosyncLinkFlapping', 'home/1', 7_200)
    expect([judged([down(1), up(1)], { open }), judged([], { open })].map(({ resolved }) => resolved.length)).toEqual([
      0, 1,
    ])
    expect(judged([], { open, evidence: { watchedSince: ago(60) } }).resolved).toEqual([])
  })
})
