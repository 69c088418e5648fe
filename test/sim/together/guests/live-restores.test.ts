import { expect, test } from 'vitest'
import { MINUTE } from '../../setup.ts'
import { LONE, open } from '../guest-night.ts'

async function beginRestore() {
  const night = await open(LONE, { guests: { restart: true } })
  night.act('guest-shutdown', { guest: 'postgres' })
  await night.wait(1)
  night.act('guest-live-restore', { guest: 'postgres', forMs: 2 * MINUTE })
  return night
}

test('a VM that is killed just after its live restore is started again', async () => {
  const night = await beginRestore()
  await night.wait(2.2)
  night.act('guest-oom', { guest: 'postgres' })
  expect(await night.comesBack('postgres')).toBe(true)
})

test('a VM that is killed during its live restore is not started from its incomplete disks, even without its lock', async () => {
  const night = await beginRestore()
  await night.wait(1.5)
  night.act('guest-oom', { guest: 'postgres' })
  night.act('guest-unlock', { guest: 'postgres' })
  expect(await night.comesBack('postgres', 4)).toBe(false)
  expect(night.lines('SENT')).toEqual([])
})

test('a VM that is killed just after its live import is started again', async () => {
  const night = await open(LONE, { guests: { restart: true } })
  const live = { kind: 'import', forMs: 2 * MINUTE }
  night.act('guest-restore', { guest: 'postgres', to: 'pve1', vmid: 201, name: 'imported', unique: true, live })
  await night.wait(2.2)
  night.act('guest-oom', { guest: 'imported' })
  expect(await night.comesBack('imported')).toBe(true)
})
