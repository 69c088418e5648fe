import { describe, expect, it } from 'vitest'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW,
  type TestClusterSpec,
} from '../../../test/support/core/cluster/lab.ts'
import type { Labels } from '../alert-catalog/types.ts'
import { listChangedRules } from '../alerts/routing/ignoring.ts'
import { addMs, DAY_MS } from '../time.ts'
import { createIdentities, type Identities, listFormerHosts, updateIdentities } from './identities.ts'
import { buildClusterModel } from './model.ts'
import type { ClusterModel } from './model-types.ts'

type Step = { spec?: TestClusterSpec; day?: number; disks?: Record<string, string>; model?: Partial<ClusterModel> }
const hosts = [1, 2, 3].map((n) => ({ name: `pve${n}`, address: `10.0.0.${n}` }))

/** Plays the steps, and returns the changes as `FROM` or `FROM>TO`. */
function play(steps: readonly Step[], ignored: readonly Labels[] = [], storedGuests?: Identities['guests']) {
  let identities = createIdentities(ignored)
  if (storedGuests !== undefined) identities = { ...identities, guests: storedGuests }
  const changes = steps.flatMap(({ spec = {}, day = 0, disks, model: overrides }) => {
    const model = { ...buildClusterModel(buildClusterViews(spec), NOW), at: addMs(NOW, day * DAY_MS), ...overrides }
    const listed = disks && Object.entries(disks).map(([name, serial]) => ({ name, serial }))
    const listDisks = (node: string) => (node === 'pve1' ? listed : undefined)
    const result = updateIdentities(identities, { model, hosts, listDisks })
    identities = JSON.parse(JSON.stringify(result.identities))
    return result.changes
  })
  const name = (labels: Labels) => labels.guest ?? labels.disk ?? labels.node
  return {
    identities,
    subjectChanges: changes,
    changes: changes.map(({ from, to }) => (to ? `${name(from)}>${name(to)}` : name(from))),
  }
}

const OTHER = guest(100, 'pve1')
const gone: Step = { spec: { guests: [OTHER] } }
const listed = (config: object, node = 'pve1', vmid = 107, row = {}): Step => ({
  spec: { guests: [OTHER, guest(vmid, node, row)], configs: { [`qemu/${vmid}`]: buildGuestConfig(config) } },
})
const VM = { name: 'scratch', uuid: 'a', macs: ['1'], createdS: 5 }
const CONTAINER = { name: 'scratch', macs: ['1'] }

describe('guests', () => {
  it.each([
    ['migrated', [listed(VM), listed(VM, 'pve2')]],
    ['renamed', [listed(VM), listed({ ...VM, name: 'lab' })]],
    ['given a new network card', [listed(CONTAINER), listed({ ...CONTAINER, macs: ['2'] })]],
    [
      'deleted and restored',
      [listed(VM), gone, listed({}, 'pve2', 107, { lock: 'create' }), { ...listed(VM), day: 9 }],
    ],
    ['restored with new IDs', [listed(VM), gone, listed({ ...VM, uuid: 'b', macs: ['2'] })]],
    ['hidden from the token', [listed(VM), { spec: { guests: [] } }, { spec: { guests: [] }, day: 90 }, listed(VM)]],
    ['not listed without quorum', [listed(VM), ...[0, 90].map((day) => ({ ...gone, day, model: { trusted: false } }))]],
  ])('a guest that is %s is the same guest', (_, steps) => {
    expect(play(steps).changes).toEqual([])
  })

  it.each([
    ['between two polls', [listed(VM), listed({ ...VM, uuid: 'b', macs: ['2'], createdS: 9 })]],
    ['by a clone of the same template', [listed(VM), listed({ ...VM, name: 'photos', uuid: 'b', macs: ['2'] })]],
    ['by a container with the same name', [listed(CONTAINER), gone, listed({ ...CONTAINER, macs: ['2'] })]],
  ])('a guest that is replaced %s has gone', (_, steps) => {
    const { changes, identities } = play([...steps, steps.at(-1) as Step])
    expect([changes, identities.guests['qemu/107']?.replacedS]).toEqual([['qemu/107'], Math.floor(NOW.wallMs / 1000)])
  })

  it('a guest that is restored under another ID moves there', () => {
    expect(play([listed(VM), gone, { ...listed(VM, 'pve2', 207), day: 1 }]).changes).toEqual(['qemu/107>qemu/207'])
  })

  it('a deleted guest is forgotten after 30 days', () => {
    expect(play([listed(VM), gone, { ...gone, day: 29 }]).changes).toEqual([])
    const { changes, identities } = play([listed(VM), gone, { ...gone, day: 30 }])
    expect([changes, Object.keys(identities.guests)]).toEqual([['qemu/107'], ['qemu/100']])
  })

  it('a rule from an earlier version stays with a guest that exists, and does not pass to a later one', () => {
    expect(play([listed(VM)], [{ guest: 'qemu/107' }]).changes).toEqual([])
    expect(play([gone, listed(VM)], [{ guest: 'qemu/107' }]).changes).toEqual(['qemu/107'])
  })
})

describe.each([
  ['VM', VM],
  ['container', CONTAINER],
])('copies of a %s', (_, config) => {
  /** Returns one step a day, in which the same configuration is listed under each of the IDs. */
  const days = (...lists: number[][]): Step[] =>
    lists.map((vmids, day) => ({
      day,
      spec: {
        guests: [OTHER, ...vmids.map((vmid) => guest(vmid, 'pve1'))],
        configs: Object.fromEntries(vmids.map((vmid) => [`qemu/${vmid}`, buildGuestConfig(config)])),
      },
    }))

  it.each([
    ['the original', days([107], [107, 900], [107])],
    ['an original that was first seen together with it', days([107, 900], [107])],
    ['the next copy', days([107], [107, 900], [107], [107, 901])],
    ['an original that is restored later', days([107], [107, 900], [107], [], [107])],
  ])('the rules of a deleted copy do not move to %s', (_, steps) => {
    expect(play(steps).changes).toEqual([])
  })

  it('only the rules of the original move to a later restore under a third ID', () => {
    expect(play(days([107], [107, 900], [107], [207])).changes).toEqual(['qemu/107>qemu/207'])
  })

  it('nothing moves between two guests whose order is unknown', () => {
    const guest = { identity: play(days([107])).identities.guests['qemu/107']?.identity, listedSinceMs: 0 }
    expect(play(days([107]), [], { 'qemu/107': guest, 'qemu/900': guest }).changes).toEqual([])
  })

  it('a copy that replaces its original gets only the rules that are older than the copy', () => {
    const matchers = ['alertname="PveGuestDown"', 'guest="qemu/107"']
    const { subjectChanges } = play(days([107], [107, 900], [107, 900], [900]))
    const rules = [0.5, 1.5].map((day) => ({
      ...{ id: 1, startsMs: NOW.wallMs + day * DAY_MS, endsMs: Number.MAX_SAFE_INTEGER, by: 'anna', comment: '' },
      isIgnoreRule: true as const,
      matchers: [...matchers, `cluster="${subjectChanges[0]?.from.cluster}"`],
    }))
    const moved = listChangedRules(rules, subjectChanges).map(({ matchers }) => matchers)
    expect(moved).toEqual([expect.arrayContaining(['guest="qemu/900"']), undefined])
  })
})

describe('disks', () => {
  it('a rule does not move between disks that report the same serial number', () => {
    expect(play([{ disks: { sda: 'A', sdb: 'A' } }, { disks: { sdc: 'A' } }]).changes).toEqual([])
    expect(play([{ disks: { sda: 'A' } }, { disks: { sdb: 'A', sdc: 'A' } }]).changes).toEqual([])
  })

  const disks = { sda: 'A', sdb: 'B' }
  it.each([
    ['swap their names', { sda: 'B', sdb: 'A' }, ['sda>sdb', 'sdb>sda']],
    ['include a replacement', { sda: 'A', sdb: 'C' }, ['sdb']],
    ['lack one', { sda: 'A' }, []],
    ['include one without a serial number', { sda: 'A', sdb: 'unknown' }, []],
    ['cannot be read', undefined, []],
  ])('disks are followed by their serial numbers if they %s', (_, after, changes) => {
    expect(play([{ disks }, { disks: after }, { disks: after }]).changes).toEqual(changes)
  })
})

describe('nodes', () => {
  const members = buildClusterModel(buildClusterViews({}), NOW).members ?? []
  const without3 = { model: { members: members.slice(0, 2) } }

  it('a node has left once a node with quorum no longer lists it, and until it is listed again', () => {
    const { changes, identities } = play([{}, without3, { model: { members: undefined } }])
    expect([changes, listFormerHosts(identities)]).toEqual([['pve3'], ['pve3']])
    expect(listFormerHosts(play([{}, without3, {}]).identities)).toEqual([])
  })

  it('a node that is merely offline has not left', () => {
    const specs = { pve1: { sees: ['pve1', 'pve2'] }, pve2: { sees: ['pve1', 'pve2'] }, pve3: { noReply: true } }
    expect(play([{}, { spec: { specs } }]).changes).toEqual([])
  })
})
