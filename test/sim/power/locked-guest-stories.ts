import { expect } from 'vitest'
import { about, comesBack, MINUTE, night, story, three } from './story.ts'

const locked = (lock: string, more: object = {}) => ({
  ...three,
  guests: [
    { id: 'qemu/100', host: 'pve2', order: 1 },
    { id: 'qemu/101', host: 'pve2', order: 2, ...more },
    { id: 'qemu/102', host: 'pve2', order: 3, lock },
  ],
})

about('a guest that is locked', () => {
  for (const lock of ['backup', 'snapshot', 'migrate', 'rollback', 'clone']) {
    story(`for ${lock} delays no other guest, and the reason is reported`, () => {
      const site = night({ world: locked(lock) })
      site.world.mains(false)
      expect(site.until(() => site.has('power-stage-begun'), 12 * MINUTE)).toBe(true)
      site.run(2 * MINUTE)
      expect(['qemu/100', 'qemu/101'].map((id) => site.world.guests[id]?.running)).toEqual([false, false])
      expect(site.events.find(({ code }) => code === 'power-guest-held-up')?.sentence).toContain(
        `it is locked (${lock})`,
      )
      site.run(6 * MINUTE)
      expect(site.has('power-node-off', 'pve2')).toBe(true)
      const guest = site.world.guests['qemu/102']
      if (guest !== undefined) guest.lock = undefined
      comesBack(site)
    })
  }

  story('until its backup ends is shut down cleanly afterwards', () => {
    const site = night({ world: locked('backup') })
    site.world.mains(false)
    expect(site.until(() => site.has('power-guest-held-up'), 12 * MINUTE)).toBe(true)
    site.run(MINUTE)
    const guest = site.world.guests['qemu/102']
    if (guest !== undefined) guest.lock = undefined
    site.run(3 * MINUTE)
    expect(site.events.filter(({ code }) => code === 'power-guest-stopped')).toHaveLength(3)
    expect(site.has('power-guest-left')).toBe(false)
    comesBack(site)
  })

  story('and migrates away while its node shuts down is left running on its new node', () => {
    const stages = [{ name: 'one', afterMs: 5 * 60_000, shedTags: [], hosts: ['pve2'] }]
    const site = night({ world: { ...locked('migrate'), batteryS: 7_200 }, ups: { stages } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-guest-held-up'), 12 * MINUTE)).toBe(true)
    const guest = site.world.guests['qemu/102']
    if (guest !== undefined) Object.assign(guest, { host: 'pve1', lock: undefined })
    site.run(5 * MINUTE)
    expect([site.world.hosts.pve2?.state, guest?.running]).toEqual(['off', true])
    comesBack(site)
  })

  story('by a backup that ended with its node keeps no other guest down, and the reason is reported', () => {
    const guests = [
      { id: 'qemu/101', host: 'pve2', order: 2, onboot: false },
      { id: 'qemu/102', host: 'pve2', order: 1, lock: 'backup' },
    ]
    const site = night({ world: { ...three, guests } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.world.guests['qemu/101']?.running === true, 40 * MINUTE)).toBe(true)
    expect(site.has('power-guest-not-back')).toBe(false)
    expect(site.until(() => site.outage() === undefined, 180 * MINUTE)).toBe(true)
    expect(site.events.find(({ code }) => code === 'power-guest-not-back')?.sentence).toContain('qm unlock 102')
  })
})

about('a guest whose shutdown fails at once', () => {
  story('delays no other guest, and is stopped hard after its timeout', () => {
    const guests = [
      { id: 'qemu/100', host: 'pve2', order: 1 },
      { id: 'qemu/101', host: 'pve2', order: 2, busy: true },
    ]
    const site = night({ world: { ...three, guests } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-guest-stopped'), 12 * MINUTE)).toBe(true)
    expect([site.world.guests['qemu/100']?.running, site.world.guests['qemu/101']?.running]).toEqual([false, true])
    site.run(5 * MINUTE)
    const forced = site.actions.flatMap((action) => (action.do === 'stop-guest' && action.force ? [action.guest] : []))
    expect(forced).toEqual(['qemu/101'])
    expect(site.has('power-guest-left')).toBe(false)
    comesBack(site)
  })
})

about('a guest that refuses ACPI', () => {
  story('is stopped hard after its timeout, and the guests after it are still shut down', () => {
    const site = night({ world: locked('backup', { ignores: true }) })
    site.world.mains(false)
    site.run(16 * MINUTE)
    expect(site.has('power-node-off', 'pve2')).toBe(true)
    const stopped = site.events.flatMap(({ code, sentence }) => (code === 'power-guest-stopped' ? [sentence] : []))
    expect(stopped.map((sentence) => sentence.split(' ')[0])).toEqual(['vm101', 'vm100'])
    const guest = site.world.guests['qemu/102']
    if (guest !== undefined) guest.lock = undefined
    comesBack(site)
  })
})
