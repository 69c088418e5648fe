import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { expect, onTestFinished, test, vi } from 'vitest'
import { detectGuestType } from './machine-facts.ts'

const OVMF = 'Proxmox distribution of EDK II'

test.each([
  ['a VM', 'QEMU', 'QEMU', 'SeaBIOS', '52:54:00:00:00:01', 'virtual machine'],
  ['a VM with another manufacturer', 'Dell Inc.', 'QEMU', 'SeaBIOS', 'bc:24:11:00:00:01', 'virtual machine'],
  ['Docker in such a VM with UEFI', 'Dell Inc.', 'QEMU', OVMF, '02:42:ac:11:00:02', 'virtual machine'],
  ['a rented server', 'Hetzner', 'QEMU', 'Hetzner', '96:00:00:00:00:01', undefined],
  ['a PC that has kept the MAC address of a VM', 'LENOVO', 'LENOVO', 'LENOVO', 'bc:24:11:00:00:01', undefined],
])('the firmware and the network card tell whether %s is a guest', (_machine, system, chassis, bios, mac, type) => {
  const files: Record<string, string> = {
    '/sys/class/dmi/id/sys_vendor': system,
    '/sys/class/dmi/id/chassis_vendor': chassis,
    '/sys/class/dmi/id/bios_vendor': bios,
    '/run/systemd/container': '',
  }
  const { readFileSync } = fs
  const read = (file: string, options: never) => (file in files ? `${files[file]}\n` : readFileSync(file, options))
  const spies = [
    vi.spyOn(fs, 'readFileSync').mockImplementation(read as never),
    vi.spyOn(os, 'networkInterfaces').mockReturnValue({ eth0: [{ mac }] } as never),
    vi.spyOn(os, 'release').mockReturnValue('6.12.0-amd64'),
  ]
  syncBuiltinESMExports()
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
    syncBuiltinESMExports()
  })
  expect(detectGuestType()).toBe(type)
})
