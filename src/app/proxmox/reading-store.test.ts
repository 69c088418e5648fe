import { expect, onTestFinished, test, vi } from 'vitest'
import { createStoreTempDirectory, openOrFail, removeDirectory } from '../../../test/support/store/samples.ts'
import { zfsPoolsReading } from '../../core/checks/storage/zfs-pools.ts'
import { createReadingStore } from './reading-store.ts'

test('the usage of a pool causes no write, but a new pool does', () => {
  const directory = createStoreTempDirectory()
  const store = openOrFail(directory)
  onTestFinished(() => {
    store.close()
    removeDirectory(directory)
  })
  const readings = createReadingStore(store.alerts, 'home')
  const transact = vi.spyOn(store.alerts, 'transact')
  const save = (usedRatio: number, ...names: string[]) => {
    const pools = names.map((name) => ({ name, health: 'ONLINE', usedRatio }))
    readings.save('zfs/pve1', pools, zfsPoolsReading.getEssentials?.(pools))
  }
  save(0.5, 'rpool')
  save(0.51, 'rpool')
  expect(transact).toHaveBeenCalledTimes(1)
  save(0.52, 'rpool', 'tank')
  expect(readings.load('zfs/pve1')).toMatchObject([{ name: 'rpool', usedRatio: 0.52 }, { name: 'tank' }])
})
