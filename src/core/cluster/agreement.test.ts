import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ago, buildClusterViews, NOW, type NodeSpec } from '../../../test/support/core/cluster/lab.ts'
import { MAX_CLUSTER_VIEW_AGE_MS } from '../guards/cluster.ts'
import { compareViews } from './agreement.ts'
import { MAX_VIEW_AGE_MS } from './freshness.ts'
import type { NodeView } from './types.ts'

const names = ['pve1', 'pve2', 'pve3', 'pve4', 'pve5']
const sentences = (specs: Readonly<Record<string, NodeSpec>>, nodes?: readonly string[]) =>
  compareViews(buildClusterViews({ specs, ...(nodes === undefined ? {} : { nodes }) }), NOW).differences.map(
    ({ sentence }) => sentence,
  )

describe('the trusted view', () => {
  it('the trusted view is the most recent one with quorum', () => {
    const specs = { pve1: { ageS: 9 }, pve2: { ageS: 3 }, pve3: { ageS: 1, quorate: false } }
    expect(compareViews(buildClusterViews({ specs }), NOW).trustedNode).toBe('pve2')
  })

  it('no view is trusted if all are stale or none has quorum', () => {
    expect(
      compareViews(
        buildClusterViews({ specs: { pve1: { ageS: 61 }, pve2: { ageS: 70 }, pve3: { noReply: true } } }),
        NOW,
      ).trustedNode,
    ).toBeUndefined()
    const alone = Object.fromEntries(names.slice(0, 3).map((node) => [node, { sees: [node] }]))
    expect(compareViews(buildClusterViews({ specs: alone }), NOW)).toMatchObject({
      trustedNode: undefined,
      splitBrainMessage: undefined,
    })
  })

  it('each view is rated as fresh, stale or without quorum', () => {
    const { views } = compareViews(buildClusterViews({ specs: { pve2: { sees: ['pve2'] }, pve3: { ageS: 90 } } }), NOW)
    expect(views.pve1).toMatchObject({ viewQuality: 'fresh', quorate: true, ageMs: 5000 })
    expect(views.pve2).toMatchObject({ viewQuality: 'no-quorum', visibleNodes: ['pve2'] })
    expect(views.pve3).toMatchObject({ viewQuality: 'stale' })
  })

  it('a view is trusted no longer than the guards trust it', () => {
    expect(MAX_VIEW_AGE_MS).toBeLessThanOrEqual(MAX_CLUSTER_VIEW_AGE_MS)
  })
})

describe('differences between views', () => {
  it('no difference is reported while the views agree', () => {
    expect(compareViews(buildClusterViews(), NOW)).toMatchObject({
      differences: [],
      uncertaintyReason: undefined,
      splitBrainMessage: undefined,
    })
  })

  it('an isolated node is reported, with the view of each side', () => {
    const specs = { pve1: { sees: ['pve1', 'pve2'] }, pve2: { sees: ['pve1', 'pve2'] }, pve3: { sees: ['pve3'] } }
    expect(sentences(specs)).toEqual([
      'pve1 and pve2 see pve1 as a member, but pve3 does not.',
      'pve1 and pve2 see pve2 as a member, but pve3 does not.',
      'pve3 sees pve3 as a member, but pve1 and pve2 do not.',
      'pve1 and pve2 have quorum, but pve3 does not.',
    ])
    // The isolated node casts no doubt, because the others agree on the members.
    expect(compareViews(buildClusterViews({ specs }), NOW).uncertaintyReason).toBeUndefined()
  })

  it('a node without quorum that still sees an offline node casts doubt on the trusted view', () => {
    const most = { sees: ['pve1', 'pve2', 'pve3'] }
    const specs = { pve1: most, pve2: most, pve3: most, pve4: { noReply: true }, pve5: { sees: ['pve4', 'pve5'] } }
    expect(compareViews(buildClusterViews({ nodes: names, specs }), NOW).uncertaintyReason).toBe(
      'pve5 sees pve4 as a member, but pve1, pve2 and pve3 do not.',
    )
  })

  it('a one-way partition is reported', () => {
    const specs = { pve2: { sees: ['pve1', 'pve2'] } }
    expect(sentences(specs)).toEqual(['pve1 and pve3 see pve3 as a member, but pve2 does not.'])
    expect(compareViews(buildClusterViews({ specs }), NOW).uncertaintyReason).toBe(
      'pve1 and pve3 see pve3 as a member, but pve2 does not.',
    )
  })

  it('two quorate partitions that exclude each other are reported as a split brain', () => {
    const specs = { pve1: { sees: ['pve1'], quorate: true }, pve2: { sees: ['pve2'], quorate: true } }
    const { splitBrainMessage, uncertaintyReason } = compareViews(
      buildClusterViews({ nodes: ['pve1', 'pve2'], specs }),
      NOW,
    )
    expect(splitBrainMessage).toBe('Split brain: nodes report quorum but cannot see each other (pve1 and pve2).')
    expect(uncertaintyReason).toBe(splitBrainMessage)
  })

  it('different versions of corosync.conf are reported', () => {
    expect(sentences({ pve2: { configVersion: 4 } })).toEqual([
      'corosync.conf differs: version 4 on pve2 and version 3 on pve1 and pve3.',
    ])
  })

  it('a view read before a node died is no contradiction, but one that keeps listing the node is', () => {
    const now = (askedS: number, sees: string[], sinceS?: number) => {
      const { status } = buildClusterViews({ specs: { pve1: { sees, ageS: askedS } } }).views.pve1 as NodeView
      const since = sinceS === undefined ? {} : { since: { 'member pve3': ago(sinceS) } }
      return { sees, ageS: askedS, view: { status: { ...(status as NonNullable<typeof status>), ...since } } }
    }
    const [both, all] = [
      ['pve1', 'pve2'],
      ['pve1', 'pve2', 'pve3'],
    ]
    const gone = { noReply: true }
    expect(sentences({ pve1: now(2, both, 2), pve2: now(14, all), pve3: gone })).toEqual([])
    expect(sentences({ pve1: now(10, both, 40), pve2: now(4, all), pve3: gone })).toEqual([
      'pve2 sees pve3 as a member, but pve1 does not.',
    ])
  })

  it('a stale view is not compared', () => {
    expect(sentences({ pve3: { sees: ['pve3'], ageS: 120 } })).toEqual([])
  })
})

describe('for any views', () => {
  const spec = fc.record({
    sees: fc.subarray(names),
    quorate: fc.boolean(),
    ageS: fc.integer({ min: 0, max: 120 }),
    configVersion: fc.integer({ min: 3, max: 4 }),
    noReply: fc.boolean(),
  })
  const specs = fc
    .tuple(spec, spec, spec, spec, spec)
    .map((all) => Object.fromEntries(names.map((name, i) => [name, all[i] as NodeSpec])))

  it('the order of the views does not change the result', async () => {
    await fc.assert(
      fc.property(specs, (each) => {
        const views = buildClusterViews({ nodes: names, specs: each })
        const turned = { ...views, views: Object.fromEntries(Object.entries(views.views).reverse()) }
        expect(compareViews(turned, NOW)).toEqual(compareViews(views, NOW))
      }),
    )
  })

  it('a view that is stale or has no quorum is never trusted', async () => {
    await fc.assert(
      fc.property(specs, (each) => {
        const { trustedNode } = compareViews(buildClusterViews({ nodes: names, specs: each }), NOW)
        if (trustedNode === undefined) return
        expect(each[trustedNode]).toMatchObject({ quorate: true, noReply: false })
        expect(each[trustedNode]?.ageS).toBeLessThanOrEqual(60)
      }),
    )
  })

  it('a node without quorum does not affect which view is trusted', async () => {
    await fc.assert(
      fc.property(specs, (each) => {
        const voters = Object.fromEntries(
          Object.entries(each).map(([name, one]) => [name, one.quorate ? one : { ...one, noReply: true }]),
        )
        expect(compareViews(buildClusterViews({ nodes: names, specs: each }), NOW).trustedNode).toBe(
          compareViews(buildClusterViews({ nodes: names, specs: voters }), NOW).trustedNode,
        )
      }),
    )
  })
})
