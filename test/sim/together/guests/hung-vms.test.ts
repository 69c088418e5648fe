import { expect, test } from 'vitest'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'

/** Opens a site on which `guests.recover` is off, with further VMs that have agents. */
async function openSiteWithVms(count: number) {
  const audience = new Audience()
  const vms = []
  const addVms = ({ cluster }) => {
    const original = cluster.guests.find(({ name }) => name === 'postgres')
    for (let vmid = 900; vmid < 900 + count; vmid += 1) {
      const id = `qemu/${vmid}`
      vms.push({ ...structuredClone(original), id, vmid, name: `vm${vmid}`, seed: id, agent: true, memoryMiB: 128 })
    }
    cluster.guests.push(...vms)
  }
  const { site, wait } = await openSite({ nodes: '1' }, addVms, audience)
  await wait(10)
  const posts = () => audience.on('slack').filter(({ text }) => /hung|guest agent/.test(text))
  const titles = () => posts().map(({ text }) => text.split('\n')[0])
  const hang = ({ name }) => site.act({ kind: 'guest-hang', guest: name })
  return { site, wait, vms, posts, titles, hang }
}

test('twelve VMs that hang together ring once within six minutes, and are named in one more post', async () => {
  const { site, wait, vms, posts, titles, hang } = await openSiteWithVms(12)
  const hungMs = site.time.nowMs
  for (const vm of vms) {
    hang(vm)
    await wait(0.25)
  }
  // PveGuestAgentDown would fire within this time.
  await wait(40)
  for (const vm of vms) {
    getGuestSystem(vm).frozen = undefined
    await wait(0.25)
  }
  await wait(25)
  expect(titles()).toEqual([
    expect.stringMatching(/CRITICAL.*hung/),
    expect.stringContaining('WARNING 12 VMs are hung'),
    // The last of them comes back three minutes after the first.
    expect.stringMatching(/INFO.*no longer considered hung/),
    expect.stringContaining('RESOLVED'),
  ])
  expect(posts()[0].atMs - hungMs).toBeLessThan(6 * MINUTE)
})

test('a VM that hangs ten minutes after another rings again', async () => {
  const { wait, vms, titles, hang } = await openSiteWithVms(2)
  hang(vms[0])
  await wait(10)
  hang(vms[1])
  await wait(6)
  expect(titles()).toEqual([
    expect.stringMatching(/CRITICAL.*vm900/),
    expect.stringContaining('CRITICAL 2 VMs are hung'),
  ])
})

test('a VM that hangs just before another continues is still named', async () => {
  const { wait, vms, posts, hang } = await openSiteWithVms(2)
  hang(vms[0])
  await wait(3)
  hang(vms[1])
  await wait(3)
  getGuestSystem(vms[0]).frozen = undefined
  await wait(3)
  expect(posts().at(-1).text).toMatch(/CRITICAL.*vm901/)
})

test('an agent that stays down after its VM has continued is reported', async () => {
  const { wait, vms, titles, hang } = await openSiteWithVms(1)
  hang(vms[0])
  await wait(30)
  Object.assign(getGuestSystem(vms[0]), { frozen: undefined, agent: 'stopped' })
  await wait(25)
  expect(titles().at(-1)).toContain('The guest agent of vm900 (900) has stopped responding')
})

test('a VM that hangs after it was killed and started again gets no all-clear for the kill', async () => {
  const { site, wait, vms, titles, hang } = await openSiteWithVms(1)
  site.act({ kind: 'guest-oom', guest: vms[0].id })
  await wait(2)
  hang(vms[0])
  await wait(20)
  const isCalledWell = () =>
    site.diary.some((line) => /SLACK post: .*RESOLVED vm900 \(900\) is running again/.test(line))
  expect([titles(), isCalledWell()]).toEqual([[expect.stringMatching(/CRITICAL.*hung/)], false])
  getGuestSystem(vms[0]).frozen = undefined
  expect(await wait(5, isCalledWell)).toBe(true)
})

deepTest('the problem of a hung VM begins with the hang, and not with its alert', async () => {
  const { site, wait, vms, posts, hang } = await openSiteWithVms(1)
  const hungMs = site.epochMs + site.time.nowMs
  hang(vms[0])
  await wait(7, () => posts().length > 0)
  expect(Math.abs(posts()[0].message.alerts[0].startsMs - hungMs)).toBeLessThan(MINUTE)
})
