import { expect, test } from 'vitest'
import { renderCluster } from '../../../../src/cli/render/cluster.ts'
import { renderExplanation } from '../../../../src/cli/render/explain.ts'
import { renderNodeWatchdog } from '../../../../src/cli/render/node-watchdog.ts'
import { renderRebootExplanation } from '../../../../src/cli/render/reboot-explanation.ts'
import { renderReport } from '../../../../src/cli/render/report.ts'
import { renderStatus } from '../../../../src/cli/render/status.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { buildGuestList } from '../../../../src/http/page/guests.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { currentClusters } from '../../../../src/http/views/cluster-models.ts'
import { buildGuestRows } from '../../../../src/http/views/guest-rows.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

/** Released names, such as `runs-on-cluster` and the label `cluster`, have to stay. */
const CLUSTER_WORDS = /(?<!-)\b([Cc]luster|[Qq]uorum|HA)\b(?!=)/
const PVE1 = { host: 'pve1' }
const CANVAS = { paint: (_, text) => text, columns: 0 }

function listTexts(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(listTexts) : []
}

async function openNode(spec: SiteSpec = {}) {
  const { site, wait } = await openSite({ nodes: '1', ...spec })
  async function ask(question) {
    let isAnswered = false
    const answer = site.ask('the owner', question).finally(() => {
      isAnswered = true
    })
    await wait(3, () => isAnswered)
    return answer
  }
  const get = (path: string) =>
    ask(async (daemon) => {
      const app = createSocketApp({ daemon, closeSignal: new AbortController().signal, onInternalError: console.error })
      return (await app.request(`/api/v1/${path}`)).json()
    })
  /** Reads the overview and `status --all` after each minute. */
  async function expectNoClusterFor(minutes: number) {
    for (let minute = 0; minute < minutes; minute += 1) {
      await wait(1)
      const { clusters, events: _, ...overview } = await ask((daemon) => createOverviewBuilder(daemon)())
      const status = renderStatus(await get('status'), CANVAS, true)
      const texts = listTexts([overview, await ask(loadPastProblems), status.split('\n')])
      expect(texts.filter((text) => CLUSTER_WORDS.test(text))).toEqual([])
      expect(clusters).toMatchObject([{ isStandalone: true }])
    }
  }
  return { site, wait, ask, get, expectNoClusterFor }
}

test('the audit only notes that the watchdog runs on its single node, and names no cluster', async () => {
  const { get, expectNoClusterFor } = await openNode({ watchdog: 'guest', router: 'guest', hub: 'guest' })
  const { findings } = await get('audit')
  expect(findings.find(({ code }) => code === 'runs-on-cluster')).toMatchObject({ severity: 'info' })
  await expectNoClusterFor(1)
})

test('a single node that runs the watchdog is advised to use a hardware timer', async () => {
  const { get, wait } = await openNode({ watchdog: 'guest' })
  await wait(6)
  const status = renderStatus(await get('status'), CANVAS, true)
  expect(status.split('\n').find((line) => line.includes('runs-here'))).toContain('Set up a hardware timer')
})

test('a dead single node is no cluster, even to a watchdog that has not read it since its own start', async () => {
  const { site, expectNoClusterFor } = await openNode({ outlets: 'none' })
  site.act({ kind: 'hang', ...PVE1 })
  await expectNoClusterFor(5)
  site.watchdog.kill()
  await expectNoClusterFor(4)
  site.act({ kind: 'heal', ...PVE1 })
  await expectNoClusterFor(4)
})

test('after a crash of a single node, the status says so once, and no command names a cluster', async () => {
  const { site, wait, get } = await openNode({ watchdog: 'guest' })
  site.act({ kind: 'panic', rebootsAfterMs: 10_000, ...PVE1 })
  await wait(2.2)
  await wait(0.5)
  const [problems] = renderStatus(await get('status'), CANVAS).split('\nWatchdog ')
  expect(problems.match(/rebooted unexpectedly/g), problems).toHaveLength(1)
  expect(problems).toContain('was away for up to')

  const { alerts } = await get('alerts')
  expect(alerts.find(({ name }) => name === 'PveNodeRebooted')).toMatchObject({
    summary: 'pve1 has rebooted unexpectedly',
    labels: { cluster: 'main', node: 'pve1' },
  })
  const reboots = await get('nodes/pve1/reboots')
  const printed = [
    renderReport(await get('report')),
    renderExplanation(await get('hosts/pve1'), CANVAS),
    renderRebootExplanation(reboots, reboots.reboots[0].boot, CANVAS),
    renderNodeWatchdog(await get('nodes/pve1/watchdog'), CANVAS),
    renderCluster((await get('clusters')).clusters[0], CANVAS),
    ...listTexts([alerts, await get('events')]),
  ]
  expect(printed.flatMap((text) => text.split('\n')).filter((line) => /cluster main/i.test(line))).toEqual([])
})

test('a power failure on a single node is told without a cluster or HA', async () => {
  const { site, expectNoClusterFor } = await openNode({ upses: 'one', battery: 'small' })
  site.act({ kind: 'mains-off' })
  await expectNoClusterFor(15)
  site.act({ kind: 'mains-on' })
  await expectNoClusterFor(10)
})

test('the list of guests has at most 100 % of memory, and a disk only if its usage is known', async () => {
  const { ask, wait } = await openNode({ agent: 'postgres' })
  await wait(12)
  const { guests } = await ask(buildGuestList)
  expect(guests.filter(({ diskRatio }) => diskRatio !== undefined)).toMatchObject([{ name: 'postgres' }])
  const [row] = await ask(async (daemon) => {
    const [{ model }] = currentClusters(daemon)
    const guest = model.guests.find(({ running }) => running)
    const usage = { memoryBytes: 103, memoryMaxBytes: 100, diskBytes: 437, diskMaxBytes: 1000 }
    return buildGuestRows(daemon, model, [{ ...guest, type: 'lxc', row: { ...guest.row, ...usage } }])
  })
  expect(row).toMatchObject({ memoryRatio: 1, diskRatio: 0.43 })
})
