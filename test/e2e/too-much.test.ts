import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { gzipSync } from 'node:zlib'
import { expect, type TestContext, test } from 'vitest'
import { capped, PROGRAM_HEAP_MIB, preload, YOUNG_MIB } from '../limits/heap-cap.ts'
import { listener } from '../sockets/listeners.ts'
import { deepTest } from '../support/sampling.ts'
import { firing, fromAlertmanager, openAlertSite, TOKEN } from './site/alert-site.ts'
import { openSite } from './site/lab-site.ts'

const MEBIBYTE = 1024 * 1024

/** The configuration of one healthy host. */
async function watching({ onTestFinished }: TestContext): Promise<object> {
  const host = await listener((socket) => socket.end())
  onTestFinished(() => host.close())
  const probes = [{ tcp: { port: host.port, timeout: '500ms' } }]
  return { rounds: { interval: '1s' }, hosts: [{ name: 'nas', address: '127.0.0.1', probes }] }
}

/**
 * docs/limits.md promises that under any input the rounds continue and the next alert is delivered, with little memory.
 */
deepTest(
  'a watchdog with a small heap survives every kind of oversized input and keeps monitoring',
  async (context) => {
    const site = await openAlertSite(context, {
      ...(await watching(context)),
      deadman: { expect: [{ name: 'nightly', every: '1d' }] },
    })
    const printHeap = preload(`import v8 from 'node:v8'; console.error('heap', v8.getHeapStatistics().heap_size_limit)`)
    const daemon = await site.start({ env: capped(printHeap) })
    expect(Number(/heap (\d+)/.exec(daemon.stderr)?.[1]) / MEBIBYTE).toBeLessThanOrEqual(PROGRAM_HEAP_MIB + YOUNG_MIB)
    const long = 'x'.repeat(16 * MEBIBYTE)
    const many = Array.from({ length: 4_000 }, (_, index) => {
      return { ...firing('NodeDown', { host: `pve${index}` }), annotations: { description: long.slice(0, 4_000) } }
    })
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-encoding': 'gzip' }
    const answers = {
      alerts: await site.post('/hooks/alertmanager', fromAlertmanager(many)),
      log: await site.post('/hooks/proxmox', { title: 'Backup failed', message: long, severity: 'error' }),
      text: await site.post('/hooks/generic', long),
      compressed: await fetch(`${site.url}/hooks/generic`, { method: 'POST', body: gzipSync(long), headers }),
      heartbeat: await site.post('/heartbeats/nightly', { log: long }),
      order: await daemon.ask('POST', '/api/v1/orders', { long }),
    }
    const statuses = Object.fromEntries(Object.entries(answers).map(([name, { status }]) => [name, status]))
    expect(statuses).toEqual({ alerts: 413, log: 200, text: 413, compressed: 413, heartbeat: 200, order: 413 })
    await site.arrives(({ text }) => text.includes('max_alerts'), 'who sent too many alerts')
    const idle = Array.from({ length: 700 }, () => connect(8000, site.address).on('error', () => {}))
    context.onTestFinished(() => {
      for (const socket of idle) socket.destroy()
    })
    await Promise.all(idle.map((socket) => new Promise((resolve) => socket.once('connect', resolve))))
    expect(await daemon.get('/healthz')).toMatchObject({ status: 200 })
    await site.post('/hooks/alertmanager', fromAlertmanager([firing('DiskFull', { host: 'nas' })]))
    await site.arrives(({ alerts }) => alerts.some(({ labels }) => labels.alertname === 'DiskFull'), 'the next alert')
    const { number } = (await daemon.status()).round
    await daemon.sees(({ round }) => round.number > number, 'a further round')
    expect(await daemon.stop()).toMatchObject({ code: 0 })
  },
)

deepTest('huge invalid files are rejected on SIGHUP while probe rounds continue', async (context) => {
  const site = await openAlertSite(context, await watching(context))
  const daemon = await site.start({ env: capped() })
  await daemon.sees(({ hosts }) => hosts[0]?.verdict === 'up', 'a healthy host')
  const unknownKeys = Array.from({ length: 40_000 }, (_, index) => `unknown${index}: 1\n`).join('')
  const refused = (why: string) => daemon.reports('configuration-refused', ({ sentence }) => sentence.includes(why))
  for (const [text, why] of [
    [unknownKeys, '`unknown0` is not a known key'],
    ['['.repeat(MEBIBYTE), 'nested more than 32 levels deep'],
    ['#'.repeat(17 * MEBIBYTE), '(17.0 MiB): the limit is 16 MiB'],
  ] as const) {
    writeFileSync(site.configurationFile, text)
    daemon.signal('SIGHUP')
    await refused(why)
  }
  // Reading an empty pipe lasts longer than two rounds, however fast the machine is.
  rmSync(site.configurationFile)
  execFileSync('mkfifo', [site.configurationFile])
  daemon.signal('SIGHUP')
  const { number } = (await daemon.status()).round
  await daemon.sees(({ round, hosts }) => round.number > number + 1 && hosts[0]?.verdict === 'up', 'two further rounds')
  expect(await daemon.events('code=configuration-refused')).toHaveLength(3)
  expect(await daemon.stop()).toMatchObject({ code: 0 })
})

test('a stop gives up on a mail server that is not responding, and names it', async (context) => {
  const connected = Promise.withResolvers<unknown>()
  const server = await listener(connected.resolve)
  context.onTestFinished(() => server.close())
  const where = { host: '127.0.0.1', port: server.port, security: 'none' }
  const site = await openAlertSite(context, {
    channels: [{ name: 'mail', type: 'email', ...where, from: 'watchdog@example.org', to: ['ops@example.org'] }],
  })
  const daemon = await site.start({ env: capped() })
  await site.post('/hooks/alertmanager', fromAlertmanager([firing('DiskFull')]))
  await connected.promise
  expect(await daemon.stop()).toMatchObject({ code: 0 })
  expect(daemon.output).toContain('No reply from mail')
})

test('a stop ends after 150 s although an outlet is still off, and the next start turns it on', async (context) => {
  const site = await openSite(context)
  site.configure((configuration) => ({ ...configuration, recovery: { ...configuration.recovery, offHold: '4s' } }))
  await site.lab.applyAction({ kind: 'set-timers', strip: 'strip', supported: false })
  const skipTheWait = preload(`
    const real = setTimeout
    globalThis.setTimeout = (run, ms, ...rest) => real(run, ms === 150_000 ? 150 : ms, ...rest)`)
  const daemon = await site.startWatching({ env: capped(skipTheWait) })
  await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
  await daemon.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
  await site.lab.applyAction({ kind: 'strip-offline', strip: 'strip' })
  expect(await daemon.stop()).toEqual({ code: 4, signal: null })
  expect(site.outlet(1)?.on).toBe(false)
  await site.lab.applyAction({ kind: 'strip-online', strip: 'strip' })
  site.start({ env: capped() })
  await expect.poll(() => site.outlet(1)?.on).toBe(true)
})
