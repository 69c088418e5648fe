import { expect } from 'vitest'
import { NEW_KERNEL, OLD_KERNEL } from '../../../src/lab/world/package-system.ts'
import { MINUTE } from '../setup.ts'
import type { Stories } from './stories.ts'

const PVE1 = { only: ['pve1'] }
const CYCLES = { updates: { onHungReboot: 'cycle' } }
const ONLY_FIRST = 'pve1 incomplete, pve2 not-updated, pve3 not-updated'

export const rebootStories: Stories = {
  'a kernel that is installed but not running is booted without any package'(open) {
    const night = open()
    Object.assign(night.inside('pve1'), { packages: [], installedKernel: NEW_KERNEL })
    expect(night.order('run', PVE1).finishes().actions).not.toContain('upgrade the packages of pve1')
    expect(night.inside('pve1').runningKernel).toBe(NEW_KERNEL)
  },

  'a reboot that turns out to be due after the upgrade drains the host first'(open) {
    const night = open()
      .order('run', { ...PVE1, securityOnly: true })
      .installs('pve1')
    night.inside('pve1').rebootReasons = ['a kernel module has changed']
    expect(night.finishes().inside('pve1').bootCount).toBe(1)
  },

  'a host that would not boot properly is not rebooted'(open) {
    const night = open().order('run').installs('pve1')
    night.inside('pve1').problems = [{ code: 'dkms', blocks: 'reboot', sentence: 'r8125 is not built.' }]
    expect(night.stops('dkms').actions).not.toContain('reboot pve1')
  },

  'a reboot that is swallowed does not count as done'(open) {
    const night = open(CYCLES)
    night.inside('pve1').onReboot = 'ignores'
    night.order('run', PVE1).stops('not-rebooted')
    expect(night.proxmox.node('pve1').maintenance).toBe(true)
    night.inside('pve1').onReboot = 'reboots'
    expect(night.order('resume').finishes().sim.has('cycle-begun')).toBe(false)
  },

  'a new kernel that hangs is ended by the outlet, and the previous one comes back'(open) {
    const night = open(CYCLES)
    night.inside('pve1').newKernelHangs = true
    expect(night.plan().hosts[0]?.ifRebootHangs).toContain(`will bring the host back with kernel ${OLD_KERNEL}`)
    expect(night.order('run').stops('wrong-kernel').results).toBe(ONLY_FIRST)
    expect(night.sim.count('cycle-done')).toBe(1)
    expect(night.runningGuests()).toEqual(night.ranOn)
    night.order('abort').finishes()
    expect(night.inside('pve1')).toMatchObject({ runningKernel: OLD_KERNEL, fallbackKernel: OLD_KERNEL })
  },

  'a new kernel that hangs is ended by the BMC of a host without an outlet'(open) {
    const night = open({ ...CYCLES, bmcOf: 'pve1' })
    const { sim } = night
    night.inside('pve1').newKernelHangs = true
    night.order('run').until('standby', () => sim.hostState('pve1') === 'standby')
    expect(sim.isOn('strip', 0)).toBe(true)
    expect(night.stops('wrong-kernel', /Its reboot hung/).results).toBe(ONLY_FIRST)
    expect(sim.count('cycle-done')).toBe(1)
    expect(night.order('abort').finishes().inside('pve1').runningKernel).toBe(OLD_KERNEL)
  },

  'a host that an update has power-cycled is not said to be back after 0 power cycles'(open) {
    const night = open(CYCLES)
    night.inside('pve1').newKernelHangs = true
    const { sim } = night.order('run').until('its return', () => night.sim.has('host-recovered', 'pve1'))
    expect(sim.count('cycle-done')).toBe(1)
    expect(sim.story(20)).toMatch(/pve1 is responding again after [\w ]+\./)
  },

  'a shutdown that hangs and answers pings is given its time, then power-cycled'(open) {
    const night = open(CYCLES)
    night.inside('pve1').onReboot = 'hangs'
    night
      .order('run', PVE1)
      .reaches('pve1', 'booting')
      .sim.runFor(5 * MINUTE)
    expect(night.sim.has('cycle-planned')).toBe(false)
    night
      .stops('reboot-hung', /was overdue/)
      .order('resume')
      .finishes()
    expect(night.inside('pve1')).toMatchObject({ runningKernel: NEW_KERNEL, fallbackKernel: undefined })
    expect(night.sim.count('cycle-done')).toBe(1)
  },

  'a hang on the way down and another in the new kernel take two cycles'(open) {
    const night = open(CYCLES)
    Object.assign(night.inside('pve1'), { onReboot: 'hangs', newKernelHangs: true })
    expect(night.order('run').stops('wrong-kernel').sim.count('cycle-done')).toBe(2)
  },

  'without a one-shot boot entry the plan says so, and the host is cycled only once'(open) {
    const night = open(CYCLES)
    Object.assign(night.inside('pve1'), { oneShotUnsupportedReason: 'GRUB cannot write to LVM', newKernelHangs: true })
    expect(night.plan().hosts[0]?.ifRebootHangs).toMatch(/You would need the console to go back .* LVM/)
    expect(night.order('run').stops('reboot-hung').sim.count('cycle-done')).toBe(1)
  },

  'a hung reboot calls a person and touches nothing, unless the owner allows the cycle'(open) {
    const night = open({ guests: [] })
    night.inside('pve1').newKernelHangs = true
    night
      .order('run')
      .stops('reboot-hung')
      .sim.runFor(30 * MINUTE)
    expect(night.sim.has('cycle-planned')).toBe(false)
    expect(night.results).toBe(ONLY_FIRST)
  },

  'a host that only the watchdog cannot reach is not power-cycled'(open) {
    const night = open(CYCLES).order('run').reaches('pve1', 'booting')
    night.inside('pve1').sshError = 'The host key has changed.'
    night.stops('ssh', /host key/).sim.lies.push({ host: 'pve1', says: 'silence' })
    night.order('resume').stops('reboot-hung', /still see pve1/)
    expect(night.sim.has('cycle-planned')).toBe(false)
  },

  'a host that answers the last probe before the OFF is not cut'(open) {
    const night = open(CYCLES)
    night.inside('pve1').newKernelHangs = true
    const { sim } = night.order('run').reaches('pve1', 'booting')
    sim.dropProbes = true
    night.until('the request', () => sim.has('cycle-planned'))
    sim.applyAction({ kind: 'heal', host: 'pve1' })
    sim.runFor(2 * MINUTE)
    expect([sim.has('cycle-abandoned'), sim.has('cycle-begun')]).toEqual([true, false])
  },

  'a hung reboot of a paused or aborted update is reported, and not power-cycled'(open) {
    const night = open(CYCLES)
    night.inside('pve1').newKernelHangs = true
    night.order('run').reaches('pve1', 'booting').order('pause').stops('reboot-hung')
    night.order('abort').stops('reboot-hung', /--force/)
    expect(night.sim.has('cycle-planned')).toBe(false)
  },

  'an abort does not make a kernel that has hung before the default'(open) {
    const night = open(CYCLES)
    Object.assign(night.inside('pve1'), { packages: [], installedKernel: NEW_KERNEL, fallbackKernel: OLD_KERNEL })
    night.order('run', PVE1).until('the trial', () => night.run.hosts[0]?.trial !== undefined)
    expect(night.order('abort').finishes().inside('pve1').fallbackKernel).toBe(OLD_KERNEL)
    expect(night.order('run', PVE1).finishes().inside('pve1').fallbackKernel).toBeUndefined()
  },

  'a host that has booted and dies under a stopped run is recovered'(open) {
    const night = open({ guests: [] }).order('run').reaches('pve1', 'booting')
    night.inside('pve1').servicesDown = ['pvestatd']
    night.stops('services').sim.runFor(MINUTE)
    night.sim.applyAction({ kind: 'hang', host: 'pve1' })
    night.until('recovery', () => night.sim.has('cycle-done', 'pve1'))
    expect(night.sim.inbox.fires('ProxmoxHostDown')).toBe(true)
  },

  'a host is back only as a member, with its services'(open) {
    const night = open().order('run').reaches('pve1', 'booting')
    night.inside('pve1').servicesDown = ['pvestatd']
    night.sim.applyAction({ kind: 'partition', host: 'pve1' })
    night.stops('not-member').sim.applyAction({ kind: 'rejoin', host: 'pve1' })
    expect(night.order('resume').stops('services').results).toBe(ONLY_FIRST)
  },

  'guests that missed their start are started once the storage is there'(open) {
    const night = open({ guests: [{ vmid: 100, name: 'db', node: 'pve1', onboot: true, tags: ['update-shutdown'] }] })
    night.order('run', PVE1).reaches('pve1', 'booting').sim.applyAction({ kind: 'cut-net', host: 'nas' })
    night.sim.runFor(4 * MINUTE)
    expect(night.run.waiting?.code).toBe('storage')
    night.sim.applyAction({ kind: 'heal', host: 'nas' })
    expect(night.finishes().actions.at(-1)).toBe('start qemu/100 on pve1')
  },
}
