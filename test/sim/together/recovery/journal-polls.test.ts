import { expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { acceptSelfCut, countRequests } from '../request-counts.ts'
import type { Site } from '../site.ts'
import type { SiteSpec } from '../sites/traits.ts'

const INSIDE: SiteSpec = { nodes: '1', watchdog: 'guest', upses: 'one' }

async function countReadsInMinute(spec: SiteSpec, prepare?: (site: Site) => void, change?: (site: Site) => void) {
  const { site, wait } = await openSite(spec, prepare)
  site.atThisMoment(() => change?.(site))
  await wait(0.75)
  const counts = countRequests(site)
  await wait(1)
  return counts.journal
}

deepTest('the journal of a single node that carries the watchdog is read every 15 seconds', async () => {
  expect(await countReadsInMinute(INSIDE)).toBe(4)
})

deepTest.each<[string, ...Parameters<typeof countReadsInMinute>]>([
  ['the watchdog runs elsewhere', { nodes: '1' }, undefined, undefined],
  ['it is not known where the watchdog runs', { nodes: '1', watchdog: 'pod' }, undefined, undefined],
  ['HA can reset it', { ...INSIDE, ha: 'yes' }, undefined, undefined],
  ['the owner accepts a cut of the watchdog', INSIDE, acceptSelfCut, undefined],
  ['it is on battery', INSIDE, undefined, (site) => site.act({ kind: 'mains-off' })],
  [
    'a daemon has failed',
    INSIDE,
    undefined,
    (site) => site.act({ kind: 'service-break', host: 'pve1', service: 'pvestatd' }),
  ],
  [
    'it stops its guests',
    INSIDE,
    undefined,
    ({ world, cluster }) => addTask(world, cluster, { node: 'pve1', type: 'stopall', id: '', forMs: 5 * MINUTE }),
  ],
])('the journal of a single node is read every 3 seconds if %s', async (_, ...story) => {
  expect(await countReadsInMinute(...story)).toBe(20)
})

deepTest('the journal of the last running node of a cluster is read every 3 seconds', async () => {
  const { site, wait } = await openSite({ ...INSIDE, nodes: '2' })
  site.act({ kind: 'shutdown', host: 'pve2' })
  await wait(3)
  const counts = countRequests(site)
  await wait(1)
  expect(counts.journal).toBe(20)
})

deepTest('the journal of a single node is read every 3 seconds until its power failure is over', async () => {
  const { site, wait } = await openSite({ ...INSIDE, timing: 'clock' })
  site.act({ kind: 'mains-off' })
  await wait(7)
  site.act({ kind: 'mains-on' })
  await wait(0.5)
  const counts = countRequests(site)
  await wait(1)
  expect(counts.journal).toBe(20)
})

test.each([0, 5, 10])(
  'a service that systemctl stop had to kill at second %s stays off, even if its state is read before the journal',
  async (seconds) => {
    const { site, wait } = await openSite(INSIDE)
    const log = (verb: string) =>
      site.atThisMoment(() =>
        appendJournal(site.world, site.cluster, site.cluster.nodes[0], 'systemd', `${verb} pvestatd.service`),
      )
    await wait(2 + seconds / 60)
    log('Stopping')
    await wait(5 / 60)
    site.act({ kind: 'service-stop', host: 'pve1', service: 'pvestatd' })
    log('Stopped')
    void site.ask('a poll', (daemon) => daemon.clusters()[0].refresh(['services']))
    await wait(1)
    expect(site.changes).toEqual([])
  },
)

deepTest('a service that has crashed on the node of the watchdog is started before its alert fires', async () => {
  const { site, wait } = await openSite(INSIDE)
  await wait(2)
  site.act({ kind: 'service-stop', host: 'pve1', service: 'pvestatd' })
  await wait(0.5)
  expect(site.changes).toEqual([expect.stringContaining('/services/pvestatd/start')])
})
