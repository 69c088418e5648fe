import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { DaemonProcess } from './site/daemon-process.ts'
import { openSite } from './site/lab-site.ts'
import { fill, free, missingSmallDisk, onSmallDisk } from './site/small-disk.ts'
import { PATIENCE_MS, until } from './site/until.ts'

const reason = missingSmallDisk()
if (reason !== undefined) console.warn(`skipped: the daemon on a full disk: ${reason}`)

const healthIs = (daemon: DaemonProcess, status: number) =>
  until(async () => (await daemon.get('/healthz')).status === status)

describe.skipIf(reason !== undefined)('a full disk', () => {
  test.concurrent('on a full disk no cycle starts and the reason is reported, outlets are still turned on, and freeing space restores health', async (context) => {
    const site = await openSite(context)
    const daemon = await site.startWatching({ wrapper: onSmallDisk(site.stateDirectory), ownMounts: true })
    fill(daemon)
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.logs(/Could not save the state.*disk is full/)
    await daemon.logs(/pve1 will not be power-cycled for now: [^"]*The watchdog cannot save its state/)
    const health = await daemon.get('/healthz')
    expect(health.status).toBe(503)
    expect(JSON.parse(health.text)).toMatchObject({
      live: false,
      storeWritable: false,
      reasons: ['Cannot write to the state database.'],
    })
    const { round } = await daemon.status()
    await daemon.sees((status) => status.round.number > round.number + 4, 'more rounds')
    expect(site.lab.state().relayChanges).toEqual([])

    free(daemon)
    await daemon.reports('store-recovered')
    await site.lab.waitUntil(({ strips }) => strips[0]?.outlets[0]?.on === false, PATIENCE_MS)
    await daemon.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
    fill(daemon)
    expect(await site.lab.waitUntil(({ strips }) => strips[0]?.outlets[0]?.on === true, PATIENCE_MS)).toBe(true)
    await daemon.sees(({ operations, hosts }) => operations.length === 0 && hosts[0]?.verdict === 'up', 'pve1 up')

    free(daemon)
    expect(await healthIs(daemon, 200)).toBe(true)
    await daemon.reports('cycle-done')
    const marks = () => readdirSync(join(daemon.stateDirectory, 'breadcrumbs'))
    expect(await until(() => marks().length === 0)).toBe(true)
    expect(site.lab.state().cuts).toMatchObject([{ host: 'pve1', previousHostState: 'hung' }])
    expect(await daemon.stop()).toEqual({ code: 0, signal: null })
  })

  test.concurrent('on a full disk a pause is still stored, in the file reserved for it', async (context) => {
    const site = await openSite(context)
    const daemon = await site.startWatching({ wrapper: onSmallDisk(site.stateDirectory), ownMounts: true })
    fill(daemon)
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.logs(/Could not save the state.*disk is full/)
    const answer = await daemon.order({ order: 'pause', target: '*', by: 'cli:anna', reason: 'making room' })
    expect(answer).toMatchObject({ ok: true, code: 'paused' })
    expect((await daemon.get('/healthz')).status).toBe(503)
  })

  test.concurrent('a daemon that starts on a full disk monitors hosts, reports the problem, and starts no cycle', async (context) => {
    const site = await openSite(context)
    const full = [
      ...onSmallDisk(site.stateDirectory),
      'sh',
      '-c',
      'head -c 20m /dev/zero > "$0/ballast"; exec "$@"',
      site.stateDirectory,
    ]
    const daemon = site.start({ wrapper: full, ownMounts: true })
    await daemon.logs(/(?:Could not (?:create|open|write|save|acquire)|Cannot use|cannot be written)[^"]*disk is full/)
    const over = async () => JSON.parse((await daemon.get('/api/v1/status')).text).round.number > 2
    expect(await until(() => over().catch(() => false))).toBe(true)
    expect((await daemon.get('/healthz')).status).toBe(503)
    await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
    await daemon.logs(/pve2 will not be power-cycled for now/)
    expect(site.lab.state().relayChanges).toEqual([])
    expect(await daemon.stop()).toEqual({ code: 0, signal: null })
  })
})
