import { once } from 'node:events'
import { copyFileSync, existsSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { describe, type TestContext, test } from 'vitest'
import { parse } from 'yaml'
import { renderStatus } from '../../../src/cli/render/status.ts'
import { EtcdStore } from '../../../src/clients/etcd/etcd-store.ts'
import { LAB_UPSD_USER, type LabOptions } from '../../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../../src/lab/world/index.ts'
import { Etcd } from '../../peers/etcd.ts'
import { missingPeers } from '../../peers/find-peer.ts'
import type { DaemonProcess } from '../site/daemon-process.ts'
import { type Configuration, openSite, PATIENT_TIMING } from '../site/lab-site.ts'
import { configurePower } from '../site/power-site.ts'
import { PairSite } from './pair-site.ts'

const reason = missingPeers('etcd', 'etcdctl')
if (reason !== undefined) console.warn(`skipped: several instances: ${reason}`)

const PAUSE = { order: 'pause', by: 'anna', target: 'pve1', reason: 'new disks' }
/** Nothing here depends on quick rounds, and they would take most of the CPU time. */
const calm = (configuration: Configuration) => ({
  ...configuration,
  rounds: { interval: '4s', failureThreshold: 2 },
  deviceCheck: '10s',
  hosts: configuration.hosts.map((host) => ({ ...host, probes: (host.probes as unknown[]).slice(0, 1) })),
})
const alone = (configuration: Configuration) => ({ ...configuration, pair: undefined })
const ask = async (daemon: DaemonProcess, path: string, body?: object) =>
  JSON.parse((await daemon.ask(body === undefined ? 'GET' : 'POST', `/api/v1/${path}`, body)).text)

async function open(context: TestContext, options?: Partial<LabOptions>, flags?: string[]) {
  const site = await openSite(context, { ...options, timing: PATIENT_TIMING })
  site.configure(calm)
  const etcd = await Etcd.open(flags)
  const pair = new PairSite(site, [etcd.url])
  context.onTestFinished(() => pair.close().then(() => etcd.close()))
  return { site, etcd, pair }
}

/** Opens a webhook that records `SENDER EVENT ALERT` for everything that it receives. */
async function openChannel({ onTestFinished }: TestContext, address: string) {
  const heard: string[] = []
  const server = createServer(async (request, response) => {
    const { sender, alerts } = (await json(request)) as {
      sender: string
      alerts: { event: string; labels: { alertname: string } }[]
    }
    heard.push(...alerts.map(({ event, labels }) => `${sender} ${event} ${labels.alertname}`))
    response.end()
  })
  await once(server.listen(8100, address), 'listening')
  onTestFinished(() => void server.close())
  const as = (sender: string) => (configuration: Configuration) => ({
    ...configuration,
    channels: [{ name: 'hook', type: 'webhook', url: `http://${address}:8100/` }],
    alerts: { sender, groupWait: '0s' },
  })
  return { heard, as }
}

describe.skipIf(reason).concurrent('several real watchdogs on a real etcd', () => {
  test('a deployment grows from one instance to two, survives restores of etcd and of a backup, and shrinks to one again', async (context) => {
    const { expect } = context
    const { site, etcd, pair } = await open(context)
    const targets = async (daemon: DaemonProcess) => (await daemon.status()).requests.map(({ target }) => target)
    const single = pair.start(1, alone)
    await single.sees(() => true, 'its start')
    await single.order(PAUSE)
    await single.stop()

    const one = await pair.join(1)
    const two = await pair.join(2, (all) => ({ ...all, mode: 'dry-run', hosts: all.hosts.slice(0, 2) }))
    expect(existsSync(join(one.stateDirectory, 'before-pair.sqlite'))).toBe(true)
    await expect.poll(() => targets(two)).toEqual(['pve1'])
    expect(await two.order(PAUSE)).toMatchObject({
      code: 'not-leader',
      sentence: expect.stringMatching(/Send the request to wd1 \(http/),
    })
    const shown = async () => renderStatus(await two.status(), { paint: (_, text) => text, columns: 200 })
    await expect
      .poll(shown)
      .toMatch(
        /wd1: leader for [\w ]+, reports 3 hosts up, configuration differs in hosts.pve3 and mode\n +wd2 \(this one\): follower/,
      )
    await expect
      .poll(async () => (await two.get('/api/v1/page/overview')).text)
      .toMatch(/"wd1: leader for .*"leaderUrl":"http/)
    await expect
      .poll(async () => (await one.get('/metrics')).text)
      .toMatch(/pair_leader 1\n.*latency_seconds\{vantage="wd2",host="pve2"\} .*loss_ratio\{vantage="wd2"/s)

    const backup = join(site.directory, 'backup.sqlite')
    await ask(two, 'backup', { file: backup })
    const restore = await etcd.backUp()
    await one.order({ ...PAUSE, target: 'pve2' })
    await expect.poll(() => targets(two)).toEqual(['pve1', 'pve2'])
    await restore()
    await expect.poll(() => pair.output).toContain('restored from a backup')
    for (const daemon of [one, two]) {
      await daemon.sees(({ dryRunForced = '' }) => dryRunForced.includes('restored from a backup'), 'the restore')
      expect(await targets(daemon)).toEqual(['pve1', 'pve2'])
    }

    expect([await two.stop(), await one.stop()]).toMatchObject([{ code: 0 }, { code: 0 }])
    await etcd.ctl('del', '--prefix', '/proxmox-watchdog/')
    copyFileSync(backup, join(one.stateDirectory, 'state.sqlite'))
    rmSync(join(one.stateDirectory, 'state.sqlite-wal'), { force: true })
    const [restored, follower] = [await pair.join(1), await pair.join(2)]
    await expect.poll(() => targets(follower)).toEqual(['pve1'])
    await restored.order({ order: 'resume', by: 'anna', target: '*' })
    await follower.sees(({ mode }) => mode === 'act', 'the resume')

    await follower.stop()
    await restored.stop()
    const last = await pair.start(2, alone).sees(() => true, 'its start')
    expect([last.pair, last.mode, last.requests]).toMatchObject([undefined, 'act', [{ reason: 'new disks' }]])
  })

  test('a new leader inherits silences and firing alerts, and a full etcd is reported', async (context) => {
    const { expect } = context
    const { site, etcd, pair } = await open(context, {}, ['--quota-backend-bytes=2000000'])
    const { heard, as } = await openChannel(context, site.address)
    const about = (name: string) => heard.filter((line) => line.endsWith(name))
    const [one, two] = [await pair.join(1, as('wd1')), await pair.join(2, as('wd2'))]
    const silence = { by: 'anna', matchers: ['host=pve3'], forMs: 3_600_000 }
    expect(await ask(two, 'silences', silence)).toMatchObject({ code: 'not-leader' })
    await one.order(PAUSE)
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await two.logs('host-down')
    await expect.poll(() => about('HostDown')).toEqual(['wd1 firing ProxmoxHostDown'])
    const metric = async (name: string, host: string) =>
      Number(
        new RegExp(`^proxmox_watchdog_vantage_${name}{vantage="wd2",host="${host}"} (.*)`, 'm').exec(
          (await one.get('/metrics')).text,
        )?.[1],
      )
    await expect.poll(() => metric('host_up', 'pve1'), { interval: 500 }).toBe(0)
    expect(await metric('loss_ratio', 'pve1')).toBeGreaterThan(0)
    expect(await metric('latency_seconds', 'pve1')).toBeNaN()
    await expect.poll(() => metric('latency_seconds', 'pve2'), { interval: 500 }).toBeGreaterThan(0)
    expect(await ask(one, 'silences', silence)).toMatchObject({ ok: true })
    await one.kill()

    await two.logs('wd2 has taken over from wd1.')
    await expect.poll(() => heard).toContain('wd2 firing ProxmoxHostDown')
    const { silences } = await ask(two, 'silences')
    expect(silences).toMatchObject([{ matchers: ['host=pve3'] }])
    const back = await pair.join(1, (all) => ({ ...as('wd1')(all), hosts: all.hosts.slice(1) }))
    await ask(two, `silences/${silences[0].id}/end`, { by: 'anna' })
    await expect.poll(() => ask(back, 'silences')).toEqual({ silences: [] })
    await two.order({ order: 'maintenance', by: 'anna', host: 'pve1', forMs: 3_600_000, reason: 'new disks' })
    await expect.poll(() => about('resolved ProxmoxHostDown')).toHaveLength(2)

    const other = new EtcdStore({ endpoints: [etcd.url], prefix: '/other', leaseMs: 0, timeoutMs: 60_000 })
    await expect
      .poll(() => other.write({ expect: {}, put: [['x', 'x'.repeat(500_000)]] }))
      .toMatchObject({ code: 'full' })
    other.close()
    expect(
      await two.order({ order: 'switch', by: 'anna', target: 'pve2', goal: 'cycle', reason: 'test' }),
    ).toMatchObject({ ok: false, sentence: expect.stringContaining('etcd is full') })
    await expect.poll(() => heard).toContain('wd2 firing WatchdogEtcdUnavailable')
    await two.logs('pair-detached')
    const { header } = JSON.parse(await etcd.ctl('del', '/other/x', '-w', 'json'))
    for (const step of [`compact --physical ${header.revision}`, 'defrag', 'alarm disarm'])
      await etcd.ctl(...step.split(' '))
    await pair.leader()
    expect(site.lab.state().cuts).toEqual([])
  })

  test('a new leader continues the power failure plan and knows about a disarmed node watchdog', async (context) => {
    const { expect } = context
    const spec = homeLabWithUps()
    const upses = spec.upses?.map((ups) => ({ ...ups, capacityWattHours: 100 * ups.capacityWattHours }))
    const { site, pair } = await open(context, { spec: { ...spec, upses }, timeScale: 20 })
    const { address = '', port = 0 } = site.lab.state().upsd ?? {}
    configurePower(site, { server: address, port, ...LAB_UPSD_USER }, '20m')
    const powered = parse(readFileSync(site.configurationFile, 'utf8'))
    site.configure(() => ({ ...calm(powered), deviceCheck: '3s', ups: { ...powered.ups, poll: '1s' } }))
    const [one, two] = [await pair.join(1), await pair.join(2)]
    await site.lab.applyAction({ kind: 'mains-off' })
    await one.logs('power-guest-stopped')
    expect((await two.codes()).filter((code) => /^power-(?!device)/.test(code))).toEqual([])
    await one.kill()
    await two.logs('pair-failover')
    await expect
      .poll(() => site.lab.state().hosts.filter(({ state }) => state === 'standby'), { interval: 500 })
      .toHaveLength(2)
    await site.lab.applyAction({ kind: 'mains-on' })
    await two.logs('power-outage-over')
    expect(await two.codes()).not.toContain('power-outage-begun')
    expect(
      site.lab
        .state()
        .cuts.map(({ host, previousHostState }) => `${host} ${previousHostState}`)
        .sort(),
    ).toEqual(['pve3 standby', 'pve4 standby'])

    const back = await pair.join(1)
    const disarm = (daemon: DaemonProcess) =>
      ask(daemon, 'nodes/pve1/watchdog/disarm', { by: 'anna', forMs: 3_600_000 })
    expect(await disarm(back)).toMatchObject({ code: 'not-leader' })
    await expect.poll(() => disarm(two), { interval: 1_000 }).toMatchObject({ code: 'disarming' })
    await two.stop()
    await expect
      .poll(() => ask(back, 'nodes/pve1/watchdog/work'), { interval: 500 })
      .toMatchObject({ request: { by: 'anna', settled: true } })
  })
})
