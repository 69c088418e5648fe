import { expect, onTestFinished, test } from 'vitest'
import { DAY_MS } from '../../../../src/core/time.ts'
import { FOUNDERS, Year } from '../year.ts'

/** A guest counts as removed once it has been missing for two minutes, and the ignore rules follow a little later. */
const REMOVAL_MINUTES = 5

/** Each change ends with the steps that the watchdog advises. It returns the alert that it must leave, if any. */
const CHANGES: Readonly<Record<string, (year: Year) => Promise<unknown>>> = {
  async 'a node is added'(year) {
    await year.joinNode('pve4')
    await year.waitForAlert('PveNodeJoined/main/pve4')
    await year.edit({ nodes: [...FOUNDERS, 'pve4'] })
  },
  async 'a guest is deleted, restored on another node, and replaced'(year) {
    year.setGuest('scratch')
    await year.ignore('PveGuestDiskFull')
    year.setGuest(undefined)
    await year.wait(REMOVAL_MINUTES)
    await year.skip(3)
    year.setGuest('scratch', 'pve2')
    await year.wait(3)
    expect(year.ruleCount).toBe(1)
    year.setGuest('photos', 'pve2')
    await year.wait(3, () => year.ruleCount === 0)
    await year.waitForAlert('PveGuestDiskFull/main/qemu/107')
    return 'PveGuestDiskFull/main/qemu/107'
  },
  async 'a guest is deleted for good'(year) {
    await year.ignore('PveGuestDiskFull')
    year.setGuest(undefined)
    await year.wait(REMOVAL_MINUTES)
    await year.skip(31)
    expect(year.ruleCount).toBe(0)
  },
  async 'a worn disk is replaced by one that wears out too'(year) {
    const disk = { host: 'pve4', disk: 'nvme0n1' }
    year.site.act({ kind: 'disk-wear', ...disk })
    await year.skip(1)
    await year.ignore('PveDiskWorn')
    year.site.act({ kind: 'disk-replace', ...disk })
    year.site.act({ kind: 'disk-wear', ...disk })
    await year.skip(1)
    expect(year.ruleCount).toBe(0)
    return 'PveDiskWorn/main/pve4/nvme0n1'
  },
  async 'a node is reinstalled under its name'(year) {
    await year.ignore('PveDiskWorn')
    await year.removeNode('pve4')
    await year.wait(1, () => year.ruleCount === 0)
    await year.joinNode('pve4')
    expect(year.site.diary.filter((line) => line.includes('node-rebooted'))).toEqual([])
  },
  async 'a node is renamed'(year) {
    await year.removeNode('pve4')
    await year.joinNode('pve5')
    await year.edit({ nodes: [...FOUNDERS, 'pve5'] })
  },
  async 'the UPS is replaced by one whose battery is also worn'(year) {
    const variableOverrides: Record<string, string> = { 'ups.status': 'OL RB', 'device.serial': 'first' }
    Object.assign(year.site.ups, { variableOverrides })
    await year.ignore('UpsReplaceBattery')
    variableOverrides['device.serial'] = 'second'
    await year.wait(1, () => year.ruleCount === 0)
    await year.waitForAlert('UpsReplaceBattery/ups')
    variableOverrides['ups.status'] = 'OL'
  },
  async 'the token is rotated, and its successor is deleted by mistake and replaced'(year) {
    const listApiAlerts = () => year.listAlerts().filter((key) => /^Pve(Api|View|Privilege)/.test(key))
    year.createToken('second')
    await year.edit({ token: 'second' })
    year.deleteToken('first')
    await year.wait(4)
    expect(listApiAlerts()).toEqual([])
    year.deleteToken('second')
    expect(await year.waitForAlert('PveApiUnreadable/main')).toContain('setup proxmox --replace-token')
    await year.wait(4)
    expect(listApiAlerts()).toEqual(['PveApiUnreadable/main'])
    year.createToken('third')
    await year.edit({ token: 'third' })
  },
  async 'Proxmox is upgraded from 8 to 9, and the disks of VMs are still checked'(year) {
    year.upgradeProxmox()
    const message = await year.waitForAlert('PvePrivilegeLost/main')
    expect(message).toContain('now needs VM.GuestAgent.Audit on /vms and VM.Replicate on /vms.')
    year.runAdvisedCommands(message)
    await year.wait(6, () => !year.listAlerts().includes('PvePrivilegeLost/main'))
    year.setGuest('database')
    await year.waitForAlert('PveGuestDiskFull/main/qemu/107')
    year.setGuest(undefined)
  },
  async 'a node is removed while it runs, and its machine gets another use'(year) {
    year.deleteNode('pve5')
    await year.waitForAlert('PveNodeLeft/main/pve5')
    year.site.act({ kind: 'cut-net', host: 'pve5' })
    year.site.kill(2_000)
    await year.wait(8)
    expect(year.listAlerts().filter((key) => key.endsWith('pve5'))).toEqual(['PveNodeLeft/main/pve5'])
    await year.edit({ nodes: FOUNDERS })
  },
  async 'the strip is replaced at the same address'(year) {
    Object.assign(year.site.strip, { deviceId: 'SECOND' })
    await year.wait(10, () => year.daemon.state().liveDevices.strip?.identityOk === false)
    await year.ask('accept', (daemon) => daemon.order({ order: 'accept-device', device: 'strip', by: 'anna' }))
    for (const host of FOUNDERS)
      await year.ask('clear', (daemon) => daemon.order({ order: 'clear-lockout', host, by: 'anna' }))
  },
  async 'the strip is replaced by one with another name'(year) {
    Object.assign(year.site.strip, { deviceId: 'THIRD' })
    await year.edit({ strip: 'rack' })
  },
}

/** The site has these all year. */
const USUAL_ALERTS = /^Pve(UpdatesPending|GuestNotBackedUp)/

test('after each change in a year, the watchdog reports what a new installation would, and stores no more', async () => {
  const year = new Year()
  onTestFinished(() => year.close())
  const listOtherAlerts = async () => (await year.compareWithNewInstallation()).filter((key) => !USUAL_ALERTS.test(key))
  await year.wait(3)
  expect(await listOtherAlerts()).toEqual([])
  const rowCount = (await year.listStoredRows()).length
  const expectNoRowsAbout = async (gone: RegExp) => {
    const rows = await year.listStoredRows()
    expect(rows.filter((row) => gone.test(row))).toEqual([])
    // The list of what is down has one row from the first failure on, which must be empty by now.
    const others = rows.filter((row) => !/ down list .*"records":\[\]/.test(row))
    // The identity of the strip that had another name stays pinned.
    expect(others.length).toBeLessThanOrEqual(rowCount + 1)
  }

  for (const [change, work] of Object.entries(CHANGES)) {
    year.site.note(`OWNER ${change}`)
    const alert = await work(year)
    expect(await listOtherAlerts(), change).toEqual(alert === undefined ? [] : [alert])
  }
  expect(year.site.time.nowMs).toBeGreaterThan(365 * DAY_MS)
  await expectNoRowsAbout(/pve[45]|qemu\/107|strip\//)

  await year.ignore('PveUpdatesPending')
  await year.edit({ cluster: 'home' })
  expect([await listOtherAlerts(), year.ruleCount]).toEqual([[], 0])
  await expectNoRowsAbout(/\bmain\b/)
})
