import { expect, onTestFinished, test } from 'vitest'
import { configurationOf, usualSurroundings } from '../layout.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { Wires } from '../wires.ts'

type Answer = 'installed' | 'missing' | 'rejected'
const REJECTED = { ok: false, code: 'unauthorized', sentence: 'It rejected the SSH key.', mayHaveRun: false } as const

/** The configuration has the node package, and `rig.answer` is what the nodes say when they are asked for it. */
async function open(answer: Answer) {
  const configure = () => ({ ...configurationOf(THREE_NODES, 'act', ''), nodes: { networkRescue: { wait: '10m' } } })
  const site = new Site({ ...THREE_NODES, surroundings: { ...usualSurroundings(THREE_NODES), configure } }, 1)
  onTestFinished(() => site.watchdog.close())
  const rig = {
    site,
    answer,
    /** Hangs a node, and reports whether it is cut before the wait for its rescue could have ended. */
    async isCutWithoutWait() {
      site.act({ kind: 'hang', host: 'pve2' })
      return site.pass(9 * MINUTE_MS, () => site.world.cuts.length > 0)
    },
  }
  const ssh = site.watchdog.replace(Wires.prototype, 'ssh', function (this: Wires) {
    const access = ssh.call(this)
    const shell: typeof access.shell = (cluster) => ({
      ...access.shell(cluster),
      async inspect(node) {
        const result = rig.answer === 'rejected' ? REJECTED : await access.shell(cluster).inspect(node)
        return result.ok
          ? { ok: true, facts: { ...result.facts, hasNetworkRescue: rig.answer === 'installed' } }
          : result
      },
    })
    return { ...access, shell }
  })
  await site.pass(5 * MINUTE_MS)
  return rig
}

test('recovery does not wait for a rescue service that the node lacks', async () => {
  const rig = await open('missing')
  expect(await rig.isCutWithoutWait(), rig.site.diary.join('\n')).toBe(true)
})

test('recovery waits for the rescue service once the package has been installed', async () => {
  const rig = await open('missing')
  rig.answer = 'installed'
  await rig.site.pass(6 * MINUTE_MS)
  expect(await rig.isCutWithoutWait()).toBe(false)
})

test('recovery waits for a node that can no longer be asked, but one failed login changes nothing', async () => {
  const rig = await open('missing')
  rig.answer = 'rejected'
  await rig.site.pass(5 * MINUTE_MS)
  expect(rig.site.watchdog.daemon?.state().hosts.pve2?.lacksNetworkRescue).toBe(true)
  await rig.site.pass(10 * MINUTE_MS)
  expect(await rig.isCutWithoutWait()).toBe(false)
  expect(await rig.site.pass(5 * MINUTE_MS, () => rig.site.world.cuts.length > 0)).toBe(true)
})
