import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, type TestContext, test } from 'vitest'
import { query, RELEASED_STATES, unpackReleasedState } from '../support/store/released-states.ts'
import type { DaemonProcess } from './site/daemon-process.ts'
import { type LabSite, openSite } from './site/lab-site.ts'
import { free, missingSmallDisk, onSmallDisk, withReadOnly } from './site/small-disk.ts'
import { PATIENCE_MS, until } from './site/until.ts'

const SAMPLE = 'schema-4-abb7c6a-full-disk'
const COPY = 'state.schema-4.sqlite'
const MIB = 2 ** 20
const noSmallDisk = missingSmallDisk()

/** Returns a site as 0.10.0 left it: the outlet of pve1 is off, and two orders are in the reserve. */
async function openOldSite(context: TestContext): Promise<LabSite> {
  const site = await openSite(context)
  await site.lab.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
  unpackReleasedState(SAMPLE, 'cycling', site.stateDirectory)
  const reserve = gunzipSync(readFileSync(join(RELEASED_STATES, SAMPLE, 'orders.reserve.gz')))
  writeFileSync(join(site.stateDirectory, 'orders.reserve'), reserve)
  return site
}

/** Starts the daemon on a full disk that has the site's state directory. */
function startOnFullDisk(site: LabSite): DaemonProcess {
  const disk = join(site.directory, 'disk')
  const prepare = 'cp -r "$0"/* "$1"; head -c 90m /dev/zero > "$1/ballast"; mount --bind "$1" "$0"; shift; exec "$@"'
  const wrapper = ['sh', '-c', 'mkdir "$0"; exec "$@"', disk, ...onSmallDisk(disk, 80)]
  return site.start({ wrapper: [...wrapper, 'sh', '-c', prepare, site.stateDirectory, disk], ownMounts: true })
}

async function expectOutletOn(site: LabSite): Promise<void> {
  expect(await site.lab.waitUntil(({ strips }) => strips[0]?.outlets[0]?.on === true, PATIENCE_MS)).toBe(true)
}

const expectPause = (daemon: DaemonProcess) =>
  daemon.sees((status) => JSON.stringify(status).includes('making room'), 'the pause from the reserve')

test.concurrent('the first start copies the old state, keeps its orders, and turns its outlet on', async (context) => {
  const site = await openOldSite(context)
  const addresses = join(site.stateDirectory, 'addresses.json')
  const entry = { addresses: ['192.0.2.1'], atMs: Date.now() }
  // Version 0.3.0 took a Pushover key for a name.
  writeFileSync(addresses, JSON.stringify({ umadeupkey7q2xk9w4hz5c8v3n6b1r: entry, 'nas.lan': entry }))
  const daemon = site.start()
  await daemon.logs(`The old state is in ${join(site.stateDirectory, COPY)}`)
  await expectPause(daemon)
  await expectOutletOn(site)
  await daemon.reports('cycle-done')
  expect(Object.keys(JSON.parse(readFileSync(addresses, 'utf8')))).toEqual(['nas.lan'])
  expect(query(join(site.stateDirectory, COPY), "select key from entity where collection = 'intents'")).toHaveLength(1)
})

test.concurrent('an outlet is turned on from its breadcrumb if the old row of its operation is unreadable', async (context) => {
  const site = await openOldSite(context)
  query(
    join(site.stateDirectory, 'state.sqlite'),
    "update entity set value = '{\"legs\":7}' where collection = 'intents'",
  )
  const daemon = site.start()
  await daemon.logs('was set aside: operations/plan-3')
  await expectOutletOn(site)
})

test.concurrent('on a full disk the old state protects the site, and is copied and migrated once there is room', async (context) => {
  context.skip(noSmallDisk !== undefined, noSmallDisk)
  const site = await openOldSite(context)
  const daemon = startOnFullDisk(site)
  await expectPause(daemon)
  expect(await daemon.codes()).toContain('outlets-off')
  await expectOutletOn(site)
  const order = { order: 'maintenance', host: 'pve2', forMs: 3_600_000, by: 'cli:anna', reason: 'while full' }
  expect(await daemon.order(order)).toMatchObject({ ok: true })
  expect(daemon.output).not.toContain('was migrated')

  free(daemon)
  await daemon.logs('The old state is in')
  expect(await until(async () => (await daemon.get('/healthz')).status === 200)).toBe(true)
  await daemon.reports('cycle-done')
  expect(JSON.stringify(await daemon.status())).toMatch(/making room.*while full|while full.*making room/)
  expect(readdirSync(daemon.stateDirectory)).toContain(COPY)
})

test.concurrent('the state is migrated with a warning if its copy would leave too little room', async (context) => {
  context.skip(noSmallDisk !== undefined, noSmallDisk)
  const daemon = startOnFullDisk(await openOldSite(context))
  await expectPause(daemon)
  free(daemon, 60 * MIB)
  await daemon.logs(/"level":40[^\n]*migrated from schema 4 to 5 without a copy/)
  expect(await until(async () => (await daemon.get('/healthz')).status === 200)).toBe(true)
  expect(existsSync(join(daemon.stateDirectory, COPY))).toBe(false)
})

test.concurrent('on a read-only disk the old state is converted in memory, and its outlet is turned on', async (context) => {
  context.skip(noSmallDisk !== undefined, noSmallDisk)
  const site = await openOldSite(context)
  const daemon = site.start({ wrapper: withReadOnly(site.stateDirectory) })
  await daemon.logs(/file system is read-only/)
  await expectOutletOn(site)
  await daemon.logs('Serving the web page')
  expect((await daemon.get('/api/v1/status')).text).toContain('making room')
  expect(query(join(site.stateDirectory, 'state.sqlite'), 'pragma user_version')).toEqual([{ user_version: 4 }])
})
