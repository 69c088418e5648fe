import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW } from '../../../../test/support/core/cluster/lab.ts'
import { addMs } from '../../../core/time.ts'
import { StaleNodes } from './stale-nodes.ts'

function setUp(listed = {}) {
  let now = NOW
  const asked: string[] = []
  const rows = []
  const answers = {
    status: { ok: true, value: { uptime: 900 } },
    qemu: { ok: true, value: [{ vmid: 100, status: 'running', qmpstatus: 'paused' }] },
    lxc: { ok: true, value: [] },
  }
  const get = async ({ path }) => {
    asked.push(path.split('/').at(-1))
    return answers[asked.at(-1)]
  }
  const nodes = new StaleNodes({ clock: { now: () => now }, source: { get }, pollMs: 15_000, onChange() {} })
  /** Polls once for each uptime in the cluster's list, and returns the corrected status of the VM. */
  async function poll(...uptimes: number[]) {
    const statuses = []
    for (const uptimeS of uptimes) {
      now = addMs(now, 15_000)
      const all = buildClusterViews({ nodes: ['pve1'], guests: [guest(100, 'pve1', listed)], now })
      all.views.pve1.resources.value.nodes[0].uptimeS = uptimeS
      nodes.follow(all.views.pve1.resources, () => true)
      await setImmediate()
      rows.push(nodes.correct(all).views.pve1.resources.value.guests[0])
      statuses.push(rows.at(-1).status)
    }
    return statuses
  }
  return { poll, asked, answers, rows }
}

test('a node is asked for its guests only while its uptime in the list stands still or is missing', async () => {
  const { poll, asked } = setUp()
  expect(await poll(100, 110, 110, 0, 160)).toEqual(['running', 'running', 'paused', 'paused', 'running'])
  expect(asked).toHaveLength(6)
})

test('a list of guests that hangs is not requested again at once, and the last answer expires', async () => {
  const { poll, asked, answers } = setUp()
  await poll(100, 100)
  answers.qemu = { ok: false, code: 'timeout' }
  expect((await poll(100, 100, 100, 100)).at(-1)).toBe('running')
  expect(asked.slice(3)).toEqual(['status', 'qemu'])
})

test('a corrected guest keeps the fields that its node does not report', async () => {
  const listed = { tags: ['no-recover'], lock: 'backup', pool: 'shop', haState: 'started', hostMemoryBytes: 1_024 }
  const { poll, rows } = setUp(listed)
  await poll(100, 100)
  expect(rows.at(-1)).toMatchObject({ ...listed, status: 'paused' })
})
