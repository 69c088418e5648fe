import { expect, onTestFinished, test, vi } from 'vitest'
import { DockerHostEmulator } from '../../../test/images/docker-host.ts'
import { folderWith, StrictRegistry } from '../../../test/images/strict-registry.ts'
import { openStore } from '../../store/open.ts'
import { SystemClock } from '../system-clock.ts'
import { ImageService } from './image-service.ts'
import { IMAGE_CHECK_TIMEOUT_MS, runImageCheck } from './run-check.ts'

const DAY_MS = 86_400_000
const SETTINGS = { paths: [], repositories: [], registries: [], ignore: [], everyMs: DAY_MS }

test('after a restart, images are neither checked early nor reported again, and a deleted tag is reported the next day', async () => {
  const registry = await StrictRegistry.with('app:1', 'app:2', 'db:1', 'db:old')
  const settings = { ...SETTINGS, paths: [folderWith({ Dockerfile: registry.dockerfile('app:1', 'db:old') })] }
  const real = new SystemClock()
  let [wallMs, sleeps] = [100 * DAY_MS, 0]
  const clock = {
    pace: 1,
    now: () => ({ ...real.now(), wallMs }),
    sleep: () => real.sleep(5).then(() => void sleeps++),
  }
  const opened = openStore({ directory: folderWith({}), now: clock.now })
  if (!opened.ok) throw new Error(opened.sentence)
  onTestFinished(() => opened.store.close())
  const dispatch = vi.fn()
  const start = async () => {
    const service = new ImageService({ clock, store: opened.store.alerts, dispatch })
    onTestFinished(() => service.configure(undefined))
    await service.configure(settings)
    await expect.poll(() => service.lastCheck?.checkedMs).toBe(wallMs)
    return service
  }
  await (await start()).configure(undefined)
  const [asked, slept] = [registry.requests.length, sleeps]
  const restarted = await start()
  await expect.poll(() => sleeps).toBeGreaterThan(slept + 2)
  expect(registry.requests).toHaveLength(asked)
  registry.tags.delete('db:old')
  wallMs += DAY_MS
  await expect.poll(() => restarted.lastCheck?.checkedMs).toBe(wallMs)
  expect(dispatch.mock.calls.map(([{ code }]) => code)).toEqual(['image-update', 'image-missing'])
})

test('an image check that takes too long is aborted and reported', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const report = runImageCheck(SETTINGS, { updates: true }, new AbortController().signal)
  vi.advanceTimersByTime(IMAGE_CHECK_TIMEOUT_MS)
  expect((await report).unread).toEqual([{ place: 'all files', why: expect.stringContaining('longer than 30 min') }])
})

test('a Docker host whose reply exhausts the memory is reported, and the next host is still checked', async ({
  signal,
}) => {
  const [bad, good] = [await DockerHostEmulator.open(), await DockerHostEmulator.open()]
  bad.body = `${'['.repeat(2_000_000)}${']'.repeat(2_000_000)}`
  good.run('web', good.addImage('localhost/mine'))
  const dockerHosts = Object.entries({ bad, good }).map(([name, { url }]) => ({
    name,
    origin: url.replace('tcp', 'http'),
  }))
  expect(await runImageCheck({ ...SETTINGS, dockerHosts }, { updates: true }, signal)).toMatchObject({
    unread: [{ dockerHost: 'bad', why: expect.stringContaining('MiB of memory') }],
    containers: [{ host: 'good', name: 'web' }],
  })
})

test('a result that is too large does not reach the daemon', async () => {
  const paths = [folderWith({ [`${'x'.repeat(240)}.Dockerfile`]: 'FROM $UNSET\n'.repeat(30_000) })]
  const store = { transact: () => ({ ok: false }) } as never
  const service = new ImageService({ clock: new SystemClock(), store, dispatch: vi.fn() })
  onTestFinished(() => service.configure(undefined))
  await service.configure({ ...SETTINGS, paths })
  await expect.poll(() => service.lastCheck !== undefined).toBe(true)
  expect(service.lastCheck?.report.skipped.length).toBe(0)
  expect(service.lastCheck?.report.unread).toMatchObject([{ why: expect.stringContaining('larger than 8 MiB') }])
})
