import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { cutOffViews, healthyViews, nodeDownViews } from '../../../test/faces/cluster-situation.ts'
import { atEveryWidth } from '../../../test/faces/screens.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { clusterSchema, guestListSchema as guestsSchema } from '../../api/cluster.ts'
import { describeQuorum } from '../../api/text/cluster.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterViews, GuestResource, NodeView } from '../../core/cluster/types.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import { summarizeGuestCounts, toClusterView, toGuestsView } from '../../http/views/cluster.ts'
import type { Canvas } from '../text/canvas.ts'
import { createPainter } from '../text/paint.ts'
import { renderCluster } from './cluster.ts'
import { renderGuests } from './guests.ts'

beforeAll(() => {
  vi.stubEnv('TZ', 'UTC')
})
afterAll(() => {
  vi.unstubAllEnvs()
})

const paint = createPainter(false)
const golden = (name: string) => new URL(`../../../test/golden/cli/${name}.txt`, import.meta.url).pathname
const screen = (views: ClusterViews) => (canvas: Canvas) =>
  renderCluster(clusterSchema.parse(toClusterView(buildClusterModel(views, NOON))), canvas)
const guestList = (views: ClusterViews) => (canvas: Canvas) => {
  const model = buildClusterModel(views, NOON)
  return renderGuests(
    [
      {
        ...guestsSchema.parse(toGuestsView({ state: () => initialState(EMPTY_SNAPSHOT, POLICY, NOON) }, model)),
        guestCounts: summarizeGuestCounts(model),
      },
    ],
    canvas,
  )
}

/** Only pve3 responds, and it has no quorum. */
function alone(): ClusterViews {
  const { pve3 } = cutOffViews().views
  return { ...cutOffViews(), views: { pve3: pve3 as NodeView } }
}

/** Returns the views with `change` applied to every guest. */
function withGuests(change: (row: GuestResource) => GuestResource): ClusterViews {
  const views = healthyViews()
  const changed = Object.entries(views.views).map(([name, view]): [string, NodeView] => {
    const { at, value } = view.resources!
    return [name, { ...view, resources: { at, value: { ...value, guests: value.guests.map(change) } } }]
  })
  return { ...views, views: Object.fromEntries(changed) }
}

const troubled = () =>
  withGuests((row) => {
    if (row.vmid === 101) return { ...row, status: 'stopped', tags: ['db'] }
    return row.vmid === 102 ? { ...row, lock: 'snapshot-delete' } : row
  })

describe('rendering of a cluster', () => {
  it.each([
    ['cluster-healthy', screen(healthyViews())],
    ['cluster-node-down', screen(nodeDownViews())],
    ['cluster-cut-off', screen(cutOffViews())],
    ['cluster-no-quorum', screen(alone())],
    ['cluster-first-seconds', screen({ cluster: 'home', views: {}, unreached: {} })],
    ['guests', guestList(troubled())],
    ['guests-no-quorum', guestList(alone())],
  ])('the screen %s matches its golden file', async (name, text) => {
    await expect(atEveryWidth(text)).toMatchFileSnapshot(golden(name))
  })

  it('a stopped guest that is tagged no-alert is not called down', () => {
    const tagged = withGuests((row) => (row.vmid === 101 ? { ...row, status: 'stopped', tags: ['no-alert'] } : row))
    const texts = (views: ClusterViews) => [screen, guestList].map((draw) => draw(views)({ paint, columns: 0 }))
    for (const text of texts(troubled())) expect(text).toMatch(/DOWN|\(101\) is stopped/)
    for (const text of texts(tagged)) expect(text).not.toMatch(/DOWN|\(101\) is stopped/)
  })

  it('the cluster screen states the quorum margin in words', () => {
    const quorum = {
      ...{ quorate: true, votesPresent: 2, votesNeeded: 2, votesExpected: 3, survivesFailures: 0 },
      ...{ qdevice: 'none' as const, qdeviceVotes: 0 },
    }
    expect(describeQuorum(quorum, paint)).toBe('2 of 3 votes, 2 needed; CANNOT survive another failure')
  })

  it('escape sequences from a node are neutralized', () => {
    const views = withGuests((row) => ({ ...row, name: 'x\u001b[2J\u202ey\nz', lock: '\u0007', tags: ['\u001b]0;a'] }))
    const odd = { ...views, ownName: '\u001b[31mlab' }
    const texts = [screen(odd), guestList(odd)].map((draw) => draw({ paint, columns: 0 }))
    for (const text of texts) expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u)
    expect(texts[1]).toContain('x\\u001b[2J\\u202ey z')
  })
})
