import { describe, expect, test } from 'vitest'
import { whatIfSchema } from '../../../src/api/what-if.ts'
import { readFailoverFacts } from '../../../src/app/proxmox/failover-facts.ts'
import { failoverFindings } from '../../../src/core/audit/failover-findings.ts'
import { haRecovery } from '../../../src/core/checks/cluster/ha-recovery.ts'
import { createClusterContext } from '../../../src/core/checks/frame/context.ts'
import { listAlertPathRisks } from '../../../src/core/dependencies/risks.ts'
import { describeRisk } from '../../../src/core/risk-catalog/risk.ts'
import { Draft } from '../../../src/core/state/draft.ts'
import type { ServiceKind } from '../../../src/core/state/features/dependencies.ts'
import type { State } from '../../../src/core/state/types.ts'
import { addMs } from '../../../src/core/time.ts'
import { listPowerRisks } from '../../../src/core/ups/return-risks.ts'
import type { WhatIfInput, WhatIfResult } from '../../../src/core/what-if/types.ts'
import { assessHost, createAssessmentKeys, groupUnprotectedHosts } from '../../../src/core/what-if/unprotected-hosts.ts'
import { predictHostFailure, sortWorstFirst } from '../../../src/core/what-if/what-if.ts'
import { formatWords } from '../../../src/core/words.ts'
import { withHostRisks } from '../../../src/http/views/risks.ts'
import type { ClusterSpec, GuestSpec } from '../../../src/lab/world/index.ts'
import type { CheckSource } from '../../../src/ports/check-source.ts'
import { HOUR, MINUTE } from '../setup.ts'
import { LabSite } from './lab-site.ts'
import type { Scenario } from './random-cluster.ts'

const NODES = ['pve1', 'pve2', 'pve3'].map((host) => ({ host }))
const STORAGES = [
  { name: 'nas', type: 'nfs', shared: true },
  { name: 'local-lvm', type: 'lvmthin' },
  { name: 'tank', type: 'zfspool' },
]
const WEB: GuestSpec = { vmid: 100, name: 'web1', node: 'pve2', ha: 'started' }
const DB: GuestSpec = { vmid: 101, name: 'db1', node: 'pve2', ha: 'started', storage: 'local-lvm' }
const DNS: GuestSpec = { vmid: 104, name: 'c4', type: 'lxc', node: 'pve2', onboot: true, addresses: ['192.0.2.53'] }

function siteWith(guests: readonly GuestSpec[], more: Partial<ClusterSpec> = {}, before?: Scenario['before']): LabSite {
  return new LabSite({
    cluster: { name: 'main', nodes: NODES, storages: STORAGES, hasJournals: false, guests, ...more },
    before,
  })
}

const textOf = ({ lines }: WhatIfResult) => lines.map(({ sentence }) => sentence).join('\n')
const relying = (kind: ServiceKind, name: string, address = '192.0.2.53') => ({
  kind,
  name,
  addresses: [address],
})
/** Adds to the configuration of every guest, for settings that the lab does not model. */
const withConfig = (more: object) => (path: string, data: unknown) =>
  /\d\/config$/.test(path) ? { ...(data as object), ...more } : data

const listUnprotected = (input: WhatIfInput) =>
  groupUnprotectedHosts(input.state.policy.hosts.map((host) => [host.name, assessHost(input, host)])).map((risk) => ({
    hosts: risk.subjects,
    sentence: describeRisk(risk),
    isLimit: risk.isLimit,
  }))

function predictIn(site: LabSite, change: (state: State) => Partial<State>): WhatIfResult {
  const input = site.input()
  const state = { ...input.state, ...change(input.state) }
  return predictHostFailure({ ...input, state }, state.policy.hosts[1] as State['policy']['hosts'][number])
}

describe('what-if', () => {
  test('a prediction names the power cycle, quorum, Ceph, each guest and what the watchdog depends on', () => {
    const site = siteWith([WEB, DB, { vmid: 103, name: 'app3', node: 'pve2', onboot: true }, DNS], { ceph: true })
    const input = site.input({ relied: [relying('name-server', '192.0.2.53')] })
    const outlets = ['strip/1']
    const proofs = [{ at: addMs(input.now, -12.2 * 24 * HOUR), by: 'test', outlets, readyMs: 100_000 }] as const
    const state = { ...input.state, hosts: { pve2: { host: 'pve2', cycleTimes: [], provenOutlets: outlets, proofs } } }
    const before = JSON.stringify(state)
    const all = sortWorstFirst(state.policy.hosts.map((host) => predictHostFailure({ ...input, state }, host)))
    expect(JSON.stringify(state)).toBe(before)
    expect(textOf(all[0] as WhatIfResult).split('\n')).toEqual([
      'The failure would be detected after 1 min 30 s, and the host would be power-cycled via strip/1 (verified 12 days ago). It would be back after about 13 min.',
      'The cluster would keep quorum.',
      'Corosync has only one link. If the corosync network failed, pve2 would reset itself.',
      'Ceph would stay writable.',
      'HA would restart web1 (100) on pve1.',
      'HA cannot restart db1 (101): its disk is on local-lvm and is not replicated.',
      'app3 (103) and c4 (104) would stay down until pve2 is back.',
      'c4 (104) is this watchdog’s name server.',
    ])
    expect(all.map(({ host, severity }) => `${host} ${severity}`)).toEqual(['pve2 critical', 'pve1 info', 'pve3 info'])
    expect(all[0]?.summary).toMatch(/^HA cannot restart db1 \(101\); the watchdog depends on it; 2 guests wait for it/)
    const responses = withHostRisks(all, [])
    expect(responses.map((each) => whatIfSchema.parse(each))).toEqual(responses)
  })

  test('HA sends a replicated guest to a node without a replica if that node has fewer guests', () => {
    const replicated = { ...DB, storage: 'tank' }
    const replications = [{ id: '101-0', target: 'pve3' }]
    expect(textOf(siteWith([replicated], { replications }).predict('pve2'))).toContain(
      'HA cannot restart db1 (101): pve1 has no replica of its disks. pve3 could run it, but HA does not take that into account when choosing a node.',
    )
    const lucky = siteWith([replicated, { ...WEB, node: 'pve1' }], { replications }).predict('pve2')
    expect([lucky.severity, lucky.guests[0]?.target]).toEqual(['warning', 'pve3'])
    expect(textOf(lucky)).toContain('may choose a node where db1 (101) cannot start: pve1 has no replica')
    expect(siteWith([{ ...replicated, haNodes: ['pve2', 'pve3'] }], { replications }).predict('pve2').severity).toBe(
      'info',
    )
  })

  test('a guest is not restarted on a node that a negative HA rule forbids', () => {
    const avoiding = (nodes: Record<string, number>) =>
      siteWith([WEB], { haRules: [{ vmids: [100], nodes, strict: true, affinity: 'negative' }] }).predict('pve2')
    expect(avoiding({ pve1: 0 }).guests[0]).toMatchObject({ outcome: 'restarts', target: 'pve3' })
    expect(textOf(avoiding({ pve1: 0, pve3: 0 }))).toContain('an HA rule keeps it off pve1 and pve3')
  })

  test('an HA rule that is not understood makes the prediction unknown, and the nodes of later guests too', () => {
    const site = siteWith([
      { ...WEB, haNodes: ['pve2', 'pve3'] },
      { ...WEB, vmid: 101, name: 'web2' },
    ])
    site.edit = (path, data) =>
      path === '/cluster/ha/rules' ? (data as object[]).map((rule) => ({ ...rule, invert: 1 })) : data
    const [first, second] = site.predict('pve2').guests
    expect(first).toMatchObject({ outcome: 'uncertain', reason: expect.stringContaining('"invert: 1" in the HA rule') })
    expect([second?.outcome, second?.target]).toEqual(['restarts', undefined])
  })

  test.each([{ crm_state: 'rebalance' }, { crm_state: 'request_suspend' }, { request_state: 'suspended' }])(
    'an HA state that is not understood makes the prediction unknown: %o',
    (fields) => {
      const site = siteWith([{ ...WEB, haNodes: ['pve2', 'pve3'] }])
      site.edit = (path, data) =>
        path === '/cluster/ha/status/current'
          ? (data as { type: string }[]).map((row) => (row.type === 'service' ? { ...row, ...fields } : row))
          : data
      const reason = expect.stringContaining(`does not understand its HA state "${Object.values(fields)[0]}"`)
      expect(site.predict('pve2').guests).toMatchObject([{ outcome: 'uncertain', reason }])
    },
  )

  test('a replica whose job fails is reported with its age', () => {
    const replications = [{ id: '101-0', target: 'pve1' }]
    const site = siteWith([{ ...DB, storage: 'tank', haNodes: ['pve1', 'pve2'] }], { replications }, [
      { kind: 'replication-fail', job: '101-0' },
    ])
    site.pass(174 * MINUTE)
    expect(textOf(site.predict('pve2'))).toContain(
      'lose the last 3 h of changes, because replication job 101-0 is failing.',
    )
  })

  test('guests that together need more memory than their new node has may not survive', () => {
    const big = { ...WEB, memoryMiB: 12 * 1024, haNodes: ['pve1', 'pve2'] }
    const { guests } = siteWith([big, { ...big, vmid: 101 }]).predict('pve2')
    expect(guests).toMatchObject([
      { outcome: 'restarts' },
      { outcome: 'uncertain', reason: expect.stringMatching(/^pve1 lacks \d+ MiB/) },
    ])
  })

  test.each([
    [{ ide2: 'local-lvm:iso/debian.iso,media=cdrom' }, 'uncertain', 'same ISO image'],
    [
      { ide2: 'none,media=cdrom', usb0: 'spice', serial0: 'socket', unused0: 'local-lvm:vm-100-disk-1' },
      'restarts',
      '',
    ],
    [{ ide2: 'local-lvm:vm-100-cloudinit,media=cdrom' }, 'restarts', ''],
    [{ usb0: 'host=1a86:7523' }, 'uncertain', 'without its USB device'],
    [{ scsi1: '/dev/disk/by-id/ata-1,size=1T' }, 'not-restarted', 'host disk /dev/disk/by-id/ata-1'],
    [{ scsi1: '/dev/mapper/san,shared=1' }, 'restarts', ''],
    [{ efidisk0: 'local-lvm:vm-100-disk-1,efitype=4m' }, 'not-restarted', 'is on local-lvm'],
    [{ scsi1: 'tank:vm-100-disk-1,replicate=0' }, 'not-restarted', 'excluded from replication'],
    [{ serial0: '/dev/ttyS0' }, 'not-restarted', 'local device serial0'],
  ])('a VM with %o has the outcome %s', (config, outcome, reason) => {
    const site = siteWith([WEB])
    site.edit = withConfig(config)
    const [guest] = site.predict('pve2').guests
    expect([guest?.outcome, guest?.reason ?? '']).toEqual([outcome, expect.stringContaining(reason)])
  })

  test('with another scheduler, every node that HA may choose has to be able to run the guest', () => {
    const site = siteWith([WEB, { ...DB, storage: 'tank' }], { replications: [{ id: '101-0', target: 'pve3' }] })
    site.edit = (path, data) => (path === '/cluster/options' ? { crs: { ha: 'static' } } : data)
    const { guests, unseen } = site.predict('pve2')
    expect(guests.map(({ outcome, target }) => [outcome, target])).toEqual([
      ['restarts', undefined],
      ['uncertain', undefined],
    ])
    expect(unseen.join()).toContain('static scheduler')
  })

  test('bridges and mappings that the token may not see are unknown, unless a running guest uses the bridge', () => {
    const predict = (guests: readonly GuestSpec[]) => {
      const site = siteWith(guests, { mappings: { gpu: ['pve2'] } })
      site.privileges = ['Sys.Audit', 'VM.Audit', 'Datastore.Audit']
      return site.predict('pve2')
    }
    const neighbours = ['pve1', 'pve3'].map((node, index) => ({ vmid: 200 + index, name: 'other', node }))
    expect(predict([WEB]).guests[0]).toMatchObject({
      outcome: 'uncertain',
      reason: expect.stringContaining('bridge vmbr0'),
    })
    expect(predict([WEB]).unseen.join()).toContain('SDN.Audit')
    expect(predict([WEB, ...neighbours]).guests[0]?.outcome).toBe('restarts')
    expect(predict([{ ...WEB, mapping: 'gpu' }, ...neighbours]).guests[0]?.outcome).toBe('uncertain')
  })

  test.each([
    ['/cluster/ha/resources', 'HA rules have not been fetched'],
    ['/nodes/pve2/qemu/100/config', 'configuration has not been fetched'],
    ['/cluster/ha/status/current', 'HA status has not been fetched'],
    ['/nodes/pve1/ceph/pool', 'is on Ceph'],
  ])('a restart is not promised if %s cannot be read', (unreadable, reason) => {
    const site = siteWith([WEB], { ceph: true, storages: [{ name: 'ceph', type: 'rbd', shared: true }] })
    expect(site.predict('pve2').guests[0]?.outcome).toBe('restarts')
    site.edit = (path, data) => (path === unreadable ? null : data)
    expect(site.predict('pve2').guests[0]).toMatchObject({
      outcome: 'uncertain',
      reason: expect.stringContaining(reason),
    })
  })

  test('Ceph is not called writable while it is still rebuilding copies', () => {
    const site = siteWith([WEB], { ceph: true })
    const health = { status: 'HEALTH_WARN', checks: { PG_DEGRADED: {} } }
    site.edit = (path, data) => (path === '/cluster/ceph/status' ? { health } : data)
    expect(site.predict('pve2').ceph).toBe('unknown')
  })

  test('a guest on Ceph is not said to restart while the status of Ceph cannot be read', () => {
    const site = siteWith([WEB], { ceph: true, storages: [{ name: 'ceph', type: 'rbd', shared: true }] })
    site.edit = (path, data) => (path === '/cluster/ceph/status' ? undefined : data)
    expect(site.predict('pve2')).toMatchObject({ ceph: 'unknown', guests: [{ outcome: 'uncertain' }] })
  })

  test('the vote of the QDevice is lost with the node or the guest that runs it', () => {
    const predict = (host: string, failing: string) =>
      siteWith([WEB, DNS], { nodes: NODES.slice(0, 2), qdevice: { algorithm: 'ffsplit', host } }).predict(failing)
    for (const host of ['pve2', '192.0.2.53']) {
      expect(predict(host, 'pve2')).toMatchObject({ quorum: 'lost', guests: [{ outcome: 'not-restarted' }, {}] })
      expect(predict(host, 'pve1').quorum).toBe('holds')
    }
    expect(textOf(predict('192.0.2.53', 'pve2'))).toContain(
      'c4 (104) runs the QDevice, so the QDevice vote would be lost too.',
    )
  })

  test('a served storage is not called unused while the configuration of a running guest is unread', () => {
    const storages = [{ name: 'nas', type: 'nfs', shared: true, serverHost: 'pve2' }]
    const site = siteWith([{ vmid: 102, name: 'wiki', node: 'pve1' }], { storages })
    site.edit = (path, data) => (/102\/config$/.test(path) ? undefined : data)
    expect(textOf(site.predict('pve2'))).toContain(
      'pve2 serves the storage nas, so wiki (102) may hang until it is back.',
    )
  })

  test('a storage is certainly lost with a guest that HA does not restart, even if an HA guest serves it too', () => {
    const storages = [
      { name: 'nas', type: 'nfs', shared: true, serverHost: 'nas.lan' },
      { name: 'other', type: 'nfs', shared: true },
    ]
    const server = { name: 'nas', node: 'pve2', storage: 'other' }
    const guests = [
      { ...WEB, storage: 'nas' },
      { ...server, vmid: 110 },
      { ...server, vmid: 111, ha: 'started' as const },
    ]
    expect(siteWith(guests, { storages }).predict('pve2').guests[0]?.outcome).toBe('not-restarted')
  })

  test('a guest whose disk is on the storage that it serves is reported as a circle', () => {
    const storages = [{ name: 'nas', type: 'nfs', shared: true, serverHost: 'nas.lan' }]
    const site = siteWith([{ vmid: 110, name: 'nas', node: 'pve2' }], { storages })
    const sentence = 'the storage nas (guest nas (110) on pve2) cannot start, because it needs itself.'
    expect(textOf(site.predict('pve2'))).toContain(sentence)
    expect(listPowerRisks(site.input().state)).toMatchObject([{ code: 'circular-dependency', subjects: ['pve2'] }])
  })

  test('guests on every node hang if the host serves their storage', () => {
    const storages = [{ name: 'nas', type: 'nfs', shared: true, serverHost: 'pve2' }]
    const text = textOf(siteWith([WEB, { vmid: 102, name: 'wiki', node: 'pve1' }], { storages }).predict('pve2'))
    expect(text).toContain('HA cannot restart web1 (100): its storage nas is served by pve2 itself.')
    expect(text).toContain('pve2 serves the storage nas, so wiki (102) would hang until it is back.')
  })
})

describe('the predicted power cycle', () => {
  test('a host that did not boot in its last test is not said to come back, until it is proved again', () => {
    const site = siteWith([])
    const { now } = site.input()
    const outlets = ['strip/1']
    const outcome = { ok: false, code: 'no-boot', sentence: '', at: addMs(now, -2 * HOUR) }
    const run = { hosts: [{ host: 'pve2', proof: { outcome } }], ended: {} } as unknown as State['updateRuns'][string]
    const predict = (agoMs: number) => {
      const proofs = [{ at: addMs(now, -agoMs), by: 'test', outlets }] as const
      const pve2 = { host: 'pve2', cycleTimes: [], provenOutlets: outlets, proofs }
      return predictIn(site, () => ({ hosts: { pve2 }, updateRuns: { run } }))
    }
    expect(predict(3 * HOUR)).toMatchObject({ severity: 'warning', summary: 'may not boot.' })
    expect(predict(HOUR).lines[0]?.severity).toBe('ok')
  })

  const codesOf = ({ recovery }: WhatIfResult) => [recovery.outcome, ...recovery.holds.map(({ code }) => code)]

  test('a host is not power-cycled if its own guest runs the power device, unless HA restarts that guest', () => {
    const path = { relied: [relying('power-device', 'strip')] }
    expect(codesOf(siteWith([DNS]).predict('pve2', path))).toEqual(['blocked', 'power-device-unreachable'])
    expect(codesOf(siteWith([{ ...DNS, ha: 'started' }]).predict('pve2', path))).toEqual(['delayed'])
  })

  describe('with the gateway, which is the only reference target, in a guest', () => {
    const ROUTER = { ...DNS, addresses: ['192.0.2.254'] }
    const relied = [
      relying('gateway', '192.0.2.254', '192.0.2.254'),
      { kind: 'channel', name: 'slack', addresses: [] } as const,
    ]
    const risksOf = (site: LabSite, path: Parameters<LabSite['input']>[0]) => listAlertPathRisks(site.input(path).state)

    test('its host is power-cycled if it is in the subnet of the watchdog, but no alert can leave', () => {
      const [site, path] = [siteWith([ROUTER]), { relied, subnets: ['192.0.2.50/24'] }]
      expect(codesOf(site.predict('pve2', path))).toEqual(['power-cycle'])
      expect(textOf(site.predict('pve2', path))).toContain(
        'without guest c4 (104) on pve2, so no alerts would be sent. Add a heartbeat',
      )
      expect(risksOf(site, path)).toMatchObject([{ code: 'no-alert-path', subjects: ['pve2'] }])
      expect(risksOf(site, { ...path, relied: [...relied, relying('heartbeat', 'outside', '203.0.113.1')] })).toEqual(
        [],
      )
      expect(risksOf(siteWith([{ ...ROUTER, ha: 'started' }]), path)).toEqual([])
    })

    test('its host is not power-cycled if the watchdog reaches it through that guest', () => {
      const [site, path] = [siteWith([ROUTER]), { relied, subnets: ['192.0.2.250/28'] }]
      expect(codesOf(site.predict('pve2', path))).toContain('self-isolated')
      const sentence =
        'If pve2 hangs, it cannot be power-cycled, because the watchdog reaches it only through guest c4 (104) on pve2. Give the watchdog an address in the subnet of pve2, or let HA manage the router.'
      expect(textOf(site.predict('pve2', path))).toContain(sentence)
      expect(listUnprotected(site.input(path))).toEqual([{ hosts: ['pve2'], sentence }])
    })
  })

  test('the owner is told beforehand that one of two nodes is not power-cycled if it carries the QDevice', () => {
    const site = siteWith([{ ...DNS, ha: 'started' }], {
      nodes: NODES.slice(0, 2),
      qdevice: { algorithm: 'ffsplit', host: '192.0.2.53' },
    })
    expect(codesOf(site.predict('pve2'))).toEqual(['blocked', 'peers-unknown'])
    expect(listUnprotected(site.input())).toMatchObject([
      {
        hosts: ['pve2'],
        sentence: expect.stringMatching(/^If pve2 hangs, it cannot .* Run the QDevice on a machine outside/),
      },
    ])
  })

  test('the owner is told beforehand about a host that carries its own power device or the watchdog', () => {
    const sentences = (path: Parameters<LabSite['input']>[0]) =>
      listUnprotected(siteWith([DNS]).input(path)).map(({ sentence }) => sentence)
    expect(sentences({ relied: [relying('power-device', 'strip')] })).toEqual([
      expect.stringContaining('its power device needs guest c4 (104) on pve2. Use a device'),
    ])
    expect(sentences({ ownAddresses: ['192.0.2.53'] })).toEqual([
      expect.stringContaining('this watchdog needs guest c4 (104) on pve2. Run the watchdog or a second'),
    ])
    expect(sentences({ relied: [relying('name-server', '192.0.2.53')] })).toEqual([])
  })

  test('a host that runs the watchdog is power-cycled only after HA has restarted the watchdog elsewhere', () => {
    const path = { ownAddresses: ['192.0.2.53'] }
    const alone = siteWith([DNS]).predict('pve2', path)
    expect([alone.severity, ...codesOf(alone)]).toEqual(['critical', 'blocked', 'runs-here'])
    expect(textOf(alone)).toContain('This watchdog runs on c4 (104) and would stop, so you would get no alerts.')
    expect(codesOf(siteWith([{ ...DNS, ha: 'started' }]).predict('pve2', path))).toEqual(['delayed'])
  })

  describe('if the other node of two loses quorum and resets itself', () => {
    const twoNodes = () => siteWith([DNS, WEB], { nodes: NODES.slice(0, 2) })

    test('no power cycle is promised if the watchdog is a guest of that node', () => {
      const result = twoNodes().predict('pve1', { ownAddresses: ['192.0.2.53'] })
      expect([result.recovery.outcome, result.recovery.backMs]).toEqual(['blocked', undefined])
      expect(textOf(result)).toContain(
        'The host would not be power-cycled, because this watchdog would stop too. Nothing would come back until a person restarts pve1.',
      )
      expect(textOf(result)).toContain('This watchdog runs on c4 (104) and would stop when pve2 resets itself')
      expect(result.summary).toContain('the watchdog stops')
    })

    test('a watchdog outside the cluster waits until that node has booted', () => {
      const result = twoNodes().predict('pve1')
      expect(result.recovery.outcome).toBe('delayed')
      expect(textOf(result)).toContain('but later than usual, because pve2 would reset and boot first')
    })

    test('a hub in a guest of that node stays down', () => {
      const result = twoNodes().predict('pve1', { relied: [relying('power-device', 'strip')] })
      expect(codesOf(result)).toEqual(expect.arrayContaining(['blocked', 'power-device-unreachable']))
      expect(textOf(result)).toContain(
        'its power device needs guest c4 (104) on pve2, which would stop when pve2 loses',
      )
    })
  })

  test('a watchdog whose guest loses its storage with another host stops', () => {
    const storages = [{ name: 'nas', type: 'nfs', shared: true, serverHost: '192.0.2.53' }]
    const own = {
      vmid: 105,
      name: 'dog',
      type: 'lxc',
      node: 'pve1',
      storage: 'nas',
      addresses: ['192.0.2.50'],
    } as const
    const result = siteWith([DNS, own], { storages }).predict('pve2', { ownAddresses: ['192.0.2.50'] })
    expect(result.recovery.outcome).toBe('blocked')
    expect(textOf(result)).toContain('This watchdog has its disk on a storage of c4 (104) and would stop')
  })

  test.each([
    [2, 'blocked'],
    [3, 'power-cycle'],
  ])('a watchdog on a Ceph pool that needs 2 of %i copies gives the outcome %s', (size, outcome) => {
    const storages = [{ name: 'ceph', type: 'rbd', shared: true }]
    const site = siteWith([{ ...DNS, storage: 'ceph' }], { storages, ceph: true, cephPool: { size, minSize: 2 } })
    const result = site.predict('pve1', { ownAddresses: ['192.0.2.53'] })
    expect([result.recovery.outcome, textOf(result).includes('would stop when Ceph blocks I/O')]).toEqual([
      outcome,
      outcome === 'blocked',
    ])
  })

  test.each([
    ['migrate', 'delayed', 0],
    ['recovery', 'blocked', 1],
  ])('an HA guest in the state %s leaves the power cycle of another node %s', (state, outcome, entries) => {
    const site = siteWith([WEB])
    site.edit = (path, data) =>
      path.includes('/ha/status/') ? JSON.parse(JSON.stringify(data).replaceAll('"started"', `"${state}"`)) : data
    expect(codesOf(site.predict('pve3'))).toEqual([outcome, 'ha-transition'])
    expect(listUnprotected(site.input())).toHaveLength(entries)
  })

  test('5,000 hosts that are not nodes share one assessment, while each node has its own', () => {
    const { state, now } = siteWith([DNS]).input()
    const [node] = state.policy.hosts
    const names = Array.from({ length: 5_000 }, (_, index) => `host${index}`)
    const hosts = [...state.policy.hosts, ...names.map((name) => ({ ...node!, name }))]
    const liveHosts = Object.fromEntries(hosts.map(({ name }) => [name, { ...state.liveHosts.pve1!, host: name }]))
    const keys = hosts.map(createAssessmentKeys({ ...state, liveHosts, policy: { ...state.policy, hosts } }, now))
    expect([new Set(keys.map((each) => each?.key)).size, keys.includes(undefined)]).toEqual([4, false])
  })

  test('a second failure counts as a storm, and a host that is down is not predicted', () => {
    const site = siteWith([DNS], {}, [{ kind: 'hang', host: 'pve3' }])
    expect(codesOf(site.predict('pve2'))).toContain('storm')
    expect(site.predict('pve3').recovery.outcome).toBe('already-down')
  })

  test('a host is not power-cycled if no other node has an API endpoint', () => {
    const input = siteWith([DNS]).input()
    const clusters = input.clusters.map((each) => ({
      ...each,
      views: { ...each.views, views: { pve2: each.views.views.pve2! } },
    }))
    expect(codesOf(predictHostFailure({ ...input, clusters }, input.state.policy.hosts[1]!))).toEqual([
      'blocked',
      'peers-unknown',
    ])
  })

  test('one of two nodes is power-cycled although only that node has reported the votes', () => {
    const input = siteWith([DNS], { nodes: NODES.slice(0, 2) }).input()
    Object.assign(input.clusters[0]!.views.views.pve1!, { votes: undefined })
    expect(codesOf(predictHostFailure(input, input.state.policy.hosts[1]!))).toEqual(['power-cycle'])
  })

  test('dry-run blocks the power cycle, and a start-up grace period only delays it', () => {
    const site = siteWith([DNS])
    expect(textOf(predictIn(site, ({ policy }) => ({ policy: { ...policy, mode: 'dry-run' } })))).toContain(
      'but the host would not be power-cycled, because the watchdog is in dry-run mode.',
    )
    expect(codesOf(predictIn(site, ({ policy }) => ({ policy: { ...policy, startupGraceMs: HOUR } })))).toEqual([
      'delayed',
      'startup-grace',
    ])
  })

  test('nobody is notified if the only channel runs on the host', () => {
    const { summary } = siteWith([DNS]).predict('pve2', { relied: [relying('channel', 'ntfy')] })
    expect(summary).toMatch(/^no alerts are sent/)
  })
})

describe('a guest that HA could not restart', () => {
  const alert = haRecovery.alerts.PveHaUnrecoverable!
  const contextOf = (site: LabSite) => {
    const { facts, readings } = site.read()
    return createClusterContext(facts.model, { readings })
  }

  test('a guest that HA could not restart is a warning and an audit finding', () => {
    const site = siteWith([WEB, DB, { ...DB, vmid: 102, ha: 'stopped', running: false }])
    const sentence =
      'If pve2 fails, HA will not be able to restart db1 (101): its disk is on local-lvm and is not replicated.'
    const findings = alert.findProblems(contextOf(site))
    expect(findings.map((each) => ({ ...each, sentence: formatWords(each.sentence) }))).toEqual([
      { subject: 'qemu/101', sentence },
    ])
    const audited = {
      cluster: 'main',
      nodes: [],
      endpoints: [],
      features: [],
      disarmed: [],
      failover: site.read().facts,
    }
    expect(failoverFindings(audited)).toMatchObject([
      { code: 'ha-unrecoverable', severity: 'warning', node: 'pve2', sentence },
    ])
  })

  test('a request reads 50 guests again, beginning with those that have a problem', async () => {
    const healthy = Array.from({ length: 60 }, (_, index) => ({ ...WEB, vmid: 200 + index, memoryMiB: 64 }))
    const site = siteWith([...healthy, { ...DB, vmid: 900 }])
    const { facts, readings } = site.read()
    const asked: unknown[] = []
    const get: CheckSource['get'] = async (request) => {
      if (request.path.endsWith('/config')) asked.push(request.params?.vmid)
      return site.get(site.cluster.nodes[1]!, request)
    }
    await readFailoverFacts({ get, grantCommand: () => '' }, facts.model, { polledReadings: readings })
    expect([asked.length, asked[0]]).toEqual([50, 900])
  })

  test('the warning is not raised while a node is in maintenance, or for a silenced guest', () => {
    const pinned = { ...WEB, haNodes: ['pve2', 'pve3'] }
    const [finding] = alert.findProblems(
      contextOf(siteWith([pinned], {}, [{ kind: 'node-maintenance', host: 'pve3' }])),
    )
    expect(finding?.suppressedBy).toBe('pve3 is offline or in maintenance.')
    expect(alert.findProblems(contextOf(siteWith([{ ...DB, tags: ['no-alert'] }])))).toEqual([])
  })

  test('a node that is off does not hide a guest that HA could not restart anyway', () => {
    const more = { nodes: [...NODES, { host: 'spare' }] }
    const site = siteWith([DB, { ...WEB, haNodes: ['pve2', 'spare'] }], more, [{ kind: 'shutdown', host: 'spare' }])
    expect(alert.findProblems(contextOf(site)).map(({ subject, suppressedBy }) => [subject, suppressedBy])).toEqual([
      ['qemu/100', 'spare is offline or in maintenance.'],
      ['qemu/101', undefined],
    ])
  })

  test('the warning does not repeat the alert about a storage that is down', () => {
    const cluster = { name: 'main', nodes: NODES, storages: STORAGES, guests: [WEB] }
    const site = new LabSite({ cluster, unmounted: ['pve1', 'pve3'].map((node) => [node, 'nas']) })
    expect(alert.findProblems(contextOf(site))).toMatchObject([{ suppressedBy: 'Storage nas is not active on pve1.' }])
  })

  test('the warning does not resolve while the HA rules cannot be read', () => {
    const site = siteWith([WEB])
    expect(alert.isKnown?.(contextOf(site), 'qemu/100')).toBe(true)
    site.edit = (path, data) => (path === '/cluster/ha/resources' ? null : data)
    expect(alert.isKnown?.(contextOf(site), 'qemu/100')).toBe(false)
  })
})

test('a prediction for the report does not repeat that HA cannot restart a guest if the owner ignores that', () => {
  const input = siteWith([WEB, DB]).input()
  const predict = (isIgnored: boolean) =>
    textOf(predictHostFailure({ ...input, isGuestIgnored: () => isIgnored }, input.state.policy.hosts[1]!))
  expect(predict(false)).toContain('HA cannot restart db1')
  expect(predict(true)).not.toContain('db1')
  expect(predict(true)).toContain('HA would restart web1')
})

test('an instance that only observes is not expected to take over', () => {
  const input = siteWith([DNS]).input({ ownAddresses: ['192.0.2.53'] })
  const predict = (observers: string[]) => {
    const draft = new Draft(input.state, input.now)
    const policy = { witnesses: 1, aloneForMs: 0, whenAlone: 'hold' } as const
    draft.updateProbeRound({ pair: { role: 'leader', policy, vantages: { b: {} }, observers } })
    return textOf(predictHostFailure({ ...input, state: draft.state }, input.state.policy.hosts[1]!))
  }
  expect(predict([])).toContain('Another instance would take over')
  expect(predict(['b'])).toContain('you would get no alerts')
})
