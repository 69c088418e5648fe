import { describe, expect, test } from 'vitest'
import { DEFAULT_ALERT_POLICY } from '../../../../test/support/config/defaults.ts'
import type { AlertSeverity, Labels, Silence } from '../../alert-catalog/types.ts'
import type { InhibitionPolicy } from '../policy.ts'
import {
  findMatchingSilence,
  inhibitionSourceKeys,
  inhibitionTargetKeys,
  isSilenceActive,
  parseSilence,
} from './muting.ts'
import { compileRouting } from './routing.ts'

const silence = (more: Partial<Silence> = {}): Silence => ({
  id: 1,
  matchers: ['host=pve1'],
  startsMs: 100,
  endsMs: 200,
  by: 'anna',
  comment: '',
  ...more,
})
const hostDown = { labels: { alertname: 'HostDown', host: 'pve1' }, severity: 'emergency' as const }
const read = (...silences: Silence[]) => silences.flatMap((each) => parseSilence(each) ?? [])

describe('a silence', () => {
  test('a silence for the number of a guest covers its alerts from a Backup Server', () => {
    const silences = read(silence({ matchers: ['guest=~"104|(qemu|lxc)/104"'] }))
    const isSilenced = (vmid: string) =>
      findMatchingSilence(silences, { labels: { alertname: 'PbsSnapshotOverdue', vmid }, severity: 'warning' }, 150) !==
      undefined
    expect([isSilenced('104'), isSilenced('105')]).toEqual([true, false])
  })

  test('a silence is active from its start until its end', () => {
    expect([99, 100, 199, 200].map((nowMs) => isSilenceActive(silence(), nowMs))).toEqual([false, true, true, false])
  })

  test('a silence mutes every alert that all its matchers match, including emergencies', () => {
    expect(findMatchingSilence(read(silence()), hostDown, 150)?.id).toBe(1)
    expect(
      findMatchingSilence(read(silence({ matchers: ['host=pve1', 'severity=emergency'] })), hostDown, 150)?.id,
    ).toBe(1)
    expect(
      findMatchingSilence(read(silence({ matchers: ['host=pve1', 'severity=warning'] })), hostDown, 150),
    ).toBeUndefined()
    expect(findMatchingSilence(read(silence()), hostDown, 200)).toBeUndefined()
  })

  test('the silence that lasts longest is chosen if several match', () => {
    const several = read(silence(), silence({ id: 2, endsMs: 300 }), silence({ id: 3, endsMs: 250 }))
    expect(findMatchingSilence(several, hostDown, 150)?.id).toBe(2)
  })

  test('a silence without valid matchers mutes nothing', () => {
    expect(read(silence({ matchers: [] }), silence({ matchers: ['host=~('] }))).toEqual([])
  })
})

const routing = (...inhibitions: InhibitionPolicy[]) =>
  compileRouting({
    ...DEFAULT_ALERT_POLICY,
    receivers: [],
    routes: [],
    inhibitions,
    groupWaitMs: 0,
    groupBy: [],
    remindEveryMs: 0,
    expireAfterMs: 0,
    disabled: [],
  })

const alert = (alertname: string, labels: Labels = {}, severity: AlertSeverity = 'critical') => ({
  labels: { alertname, ...labels },
  severity,
})

/** Reports whether `source` inhibits `target`. */
const inhibits = (rule: InhibitionPolicy, source: ReturnType<typeof alert>, target: ReturnType<typeof alert>) => {
  const keys = new Set(inhibitionSourceKeys(routing(rule), source))
  return inhibitionTargetKeys(routing(rule), target).some((key) => keys.has(key))
}

const dead: InhibitionPolicy = {
  source: ['alertname=HostDown'],
  target: ['alertname!=HostDown'],
  equal: ['host', 'host=node', 'host=instance'],
}

describe('inhibition by a dead host', () => {
  test.each<[string, Labels, boolean]>([
    ['what bears its name', { host: 'pve1' }, true],
    ['what bears it by another label', { node: 'pve1' }, true],
    ['an exporter on it', { instance: 'pve1:9100' }, true],
    ['nothing of another host', { host: 'pve2' }, false],
    ['nothing of another host whose name begins alike', { instance: 'pve10:9100' }, false],
    ['nothing that names no host', { guest: '100' }, false],
    ['nothing by an empty name', { host: '', node: '' }, false],
    ['by one pair that agrees, though another does not', { host: 'pve2', node: 'pve1' }, true],
  ])('a dead host inhibits only related alerts: %s', (_, labels, expected) => {
    expect(inhibits(dead, alert('HostDown', { host: 'pve1' }), alert('GuestDown', labels))).toBe(expected)
  })

  test('an instance label is compared without its port, and an IPv6 address without its brackets', () => {
    const rule = { ...dead, equal: ['host=instance'] }
    const to = (instance: string, host: string) =>
      inhibits(rule, alert('HostDown', { host }), alert('ServiceDown', { instance }))
    expect(to('192.0.2.1:9100', '192.0.2.1')).toBe(true)
    expect(to('[2001:db8::1]:9100', '2001:db8::1')).toBe(true)
    expect(to('2001:db8::1', '2001:db8::1')).toBe(true)
    expect(to('pve1', 'pve1')).toBe(true)
    expect(to('pve1:http', 'pve1')).toBe(false)
  })

  test('an emergency is never inhibited', () => {
    expect(inhibits(dead, alert('HostDown', { host: 'pve1' }), alert('OnFailed', { host: 'pve1' }, 'emergency'))).toBe(
      false,
    )
  })

  test('two sources of the same rule do not inhibit each other', () => {
    const rule = { source: ['severity=critical'], target: ['host=~.+'], equal: ['host'] }
    expect(inhibits(rule, alert('A', { host: 'pve1' }), alert('B', { host: 'pve1' }))).toBe(false)
    expect(inhibits(rule, alert('A', { host: 'pve1' }), alert('B', { host: 'pve1' }, 'warning'))).toBe(true)
    expect(inhibits(rule, alert('A', { host: 'pve1' }, 'warning'), alert('B', { host: 'pve1' }, 'warning'))).toBe(false)
  })
})

test('a rule without label pairs inhibits everything that it matches', () => {
  const rule = { source: ['alertname=Maintenance'], target: ['severity=warning'], equal: [] }
  expect(inhibits(rule, alert('Maintenance'), alert('Disk', {}, 'warning'))).toBe(true)
  expect(inhibits(rule, alert('Maintenance'), alert('Disk'))).toBe(false)
})

test('the source of one inhibition rule does not inhibit the targets of another', () => {
  const both = routing(dead, { source: ['alertname=StorageDown'], target: ['alertname=GuestDown'], equal: ['storage'] })
  const sources = new Set(inhibitionSourceKeys(both, alert('StorageDown', { host: 'pve1', storage: 'nfs' })))
  expect(inhibitionTargetKeys(both, alert('GuestDown', { host: 'pve1' })).some((key) => sources.has(key))).toBe(false)
  expect(inhibitionTargetKeys(both, alert('GuestDown', { storage: 'nfs' })).some((key) => sources.has(key))).toBe(true)
})

test('an invalid inhibition rule inhibits nothing', () => {
  expect(inhibits({ ...dead, source: ['host=~('] }, alert('HostDown', { host: 'a' }), alert('X', { host: 'a' }))).toBe(
    false,
  )
})
