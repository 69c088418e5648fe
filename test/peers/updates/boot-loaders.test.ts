import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { runScript } from '../../../src/clients/ssh/run-script.ts'
import { createHostUpdater } from '../../../src/clients/ssh/updates/host-updater.ts'
import { missingQemu } from '../qemu.ts'
import { cannotBootProxmox, NEW, OLD } from './proxmox-host.ts'
import { type Layout, VirtualHost } from './virtual-host.ts'

const reason = process.env.BOOT_LOADERS ? (cannotBootProxmox ?? missingQemu) : 'they take minutes; set BOOT_LOADERS=1'
if (reason) console.warn(`skipped: whole machines in QEMU: ${reason}`)

const TRY = { do: 'try-kernel', kernel: NEW, fallback: OLD } as const
const EMULATED = { timeoutMs: 900_000 }

async function install(layout: Layout) {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const machine = new VirtualHost(layout, (server.address() as AddressInfo).port)
  server.close()
  onTestFinished(() => machine.stop())
  await machine.install()
  const updater = createHostUpdater('lab', machine.ssh, EMULATED)
  const boot = async () => {
    const answer = await updater.inspect('pve1', undefined)
    return answer.ok ? answer.facts.boot : answer.sentence
  }
  return { machine, updater, boot }
}

describe.skipIf(reason)('boot loaders in QEMU', { timeout: 3_600_000 }, () => {
  test.each([
    ['systemd-boot', 'systemd-boot'],
    ['grub-on-esp', 'grub'],
  ] as const)('%s: a power cut after a kernel that hangs brings back the old one', async (layout, loader) => {
    const { machine, updater, boot } = await install(layout)
    // It is recognized by what it leaves in the EFI variables.
    if (loader === 'systemd-boot') expect(await machine.cycle()).toBe(NEW)
    expect(await updater.runAction('pve1', TRY)).toEqual({ ok: true })
    expect(await machine.cycle('hangs')).toBe(NEW)
    expect(await machine.cycle()).toBe(OLD)
    expect(await boot()).toEqual({ loader, runningKernel: OLD, nextKernel: NEW, pinned: false, fallbackKernel: OLD })
    // A one-shot entry for the old kernel, so that the next boot shows whether it was cleared.
    if (loader === 'systemd-boot')
      expect(await updater.runAction('pve1', { ...TRY, kernel: OLD })).toEqual({ ok: true })
    expect(await updater.runAction('pve1', { do: 'end-trial' })).toEqual({ ok: true })
    expect(await machine.cycle('hangs')).toBe(NEW)
  })

  test('grub-on-lvm: no trial is offered, because GRUB would boot the one-shot entry again and again', async () => {
    const { machine, boot } = await install('grub-on-lvm')
    expect(await boot()).toMatchObject({
      loader: 'grub',
      nextKernel: NEW,
      oneShotUnsupportedReason: 'GRUB cannot write to LVM',
    })
    expect(await runScript(machine.ssh, 'pve1', "grub-reboot '1>1' && sync", EMULATED)).toMatchObject({ ok: true })
    expect([await machine.cycle('hangs'), await machine.cycle('hangs')]).toEqual([OLD, OLD])
  })
})
