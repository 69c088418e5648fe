import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { PacedClock } from '../../src/app/system-clock.ts'
import type { ExitStatus } from '../../src/cli/exit-codes.ts'
import { buildProgram } from '../../src/cli/program.ts'
import { createProcessTerminal } from '../../src/cli/terminal.ts'
import { createMetrics } from '../../src/http/metrics/metrics.ts'
import { LAB_API_TOKEN } from '../../src/lab/servers/index.ts'
import { getGuestSystem } from '../../src/lab/world/cluster/guest-system.ts'
import { homeLab } from '../../src/lab/world/index.ts'
import { InProcess } from './site/in-process.ts'
import { openSite } from './site/lab-site.ts'
import { SteadyClock } from './site/steady-clock.ts'

const PACE = 8

async function command(stateDirectory: string, line: string) {
  const ended = { exit: 'ok' as ExitStatus, text: '' }
  const write = (text: string) => {
    ended.text += `${text}\n`
  }
  const terminal = { ...createProcessTerminal({ NO_COLOR: '1' }), out: write, raw: write, err: write, canPrompt: false }
  const setExitStatus = (exit: ExitStatus) => Object.assign(ended, { exit })
  const program = buildProgram({ terminal, env: {}, globalOptions: () => ({ stateDirectory }), setExitStatus })
  await program.parseAsync(line.split(' '), { from: 'user' })
  return ended
}

test('an unfed watchdog is found, set up and tested, a hung VM is recovered, and all resets are reported', async (context) => {
  const guests = [
    { vmid: 100, name: 'web', node: 'pve1', agent: true, watchdog: 'i6300esb' },
    { vmid: 101, name: 'db', node: 'pve1', watchdog: 'i6300esb' },
    { vmid: 102, name: 'nas', node: 'pve1', agent: true },
  ]
  const clusters = [{ name: 'main', nodes: [{ host: 'pve1' }], guests }]
  const steady = new SteadyClock()
  const site = await openSite(context, { spec: { ...homeLab(), clusters }, timeScale: 50, realNowMs: steady.nowMs })
  const { lab, stateDirectory, directory } = site
  const cluster = lab.world.clusters[0]!
  cluster.nodes[0]!.logsQemuEvents = true
  getGuestSystem(cluster.guests[0]!).module = 'blacklisted'
  const { address, httpsPort } = lab.state().hosts[0]!
  const token = { id: LAB_API_TOKEN.id, secret: { file: join(directory, 'token') } }
  writeFileSync(token.secret.file, LAB_API_TOKEN.secret, { mode: 0o600 })
  const endpoints = [{ url: `https://${address}:${httpsPort}` }]
  const proxmox = [{ cluster: 'main', endpoints, token, tls: { verify: false }, poll: '5s', timeout: '60s' }]
  const configure = (recover: boolean) =>
    site.configure(({ http, references, hosts }) => ({
      mode: 'act',
      stateDirectory,
      http,
      references,
      proxmox,
      rounds: { interval: '30s', failureThreshold: 2 },
      hosts: hosts.filter(({ name }) => name === 'pve1' || name === 'nas').map(({ power: _, ...host }) => host),
      guests: { recover, recovery: { after: '2m', bootGrace: '1m' } },
    }))
  configure(false)
  const running = await InProcess.start(site, new PacedClock(PACE, steady))
  context.onTestFinished(() => running.stop())
  const run = (line: string) => command(stateDirectory, line)
  const shows = (exit: ExitStatus, pattern: RegExp) => ({ exit, text: expect.stringMatching(pattern) })
  const metrics = createMetrics(running.daemon)
  const resets = (vmid: number) =>
    `proxmox_watchdog_guest_resets_total{cluster="main",guest="qemu/${vmid}",cause="watchdog"}`

  await expect.poll(metrics.scrape, { interval: 250 }).toContain(`${resets(100)} 0`)
  expect((await run('audit')).text).toMatch(
    /web \(100\) has a watchdog device that is not being fed.*is being fed in db/s,
  )
  expect(await run('guests watchdog status web')).toEqual(
    shows('ok', /blacklisted in .*\(debian\).*RuntimeWatchdogSec/s),
  )
  expect(await run('guests watchdog status db --os windows')).toEqual(shows('ok', /Set-Service/))
  expect(await run('guests watchdog status web --cluster other')).toEqual(
    shows('no', /There is no cluster named other/),
  )
  expect(await run('guests watchdog test web --confirm web')).toEqual(shows('no', /cannot be tested/))
  expect(JSON.parse((await run('guests watchdog enable 100 --inside --json')).text)).toMatchObject({ verdict: 'fed' })
  expect((await run('audit')).text).not.toContain('is not being fed')
  expect(await run('guests watchdog test web')).toEqual(shows('usage', /pass --confirm web/))
  expect(await run('guests watchdog test web --confirm db')).toEqual(shows('no', /Nothing was done/))
  expect(await run('guests watchdog test web --confirm web')).toEqual(shows('ok', /Test passed/))

  // The VM must respond to its probes at the first poll.
  await running.seesAllUp()
  configure(true)
  await running.daemon.reload()
  const calls = (end: string) =>
    lab
      .proxmox()
      .calls()
      .filter(({ path }) => path.endsWith(end)).length
  await expect.poll(() => running.daemon.state().guestRecords['main/qemu/102']?.run.answeredAt).toBeDefined()
  const patching = await running.daemon.patching()
  patching.report({ run: 'r1', guests: [{ name: 'nas', state: 'running' }] })
  await Promise.all([
    lab.applyAction({ kind: 'guest-hang', guest: 'qemu/102' }),
    lab.applyAction({ kind: 'hang', host: 'nas' }),
  ])
  const before = calls('/journal')
  await expect.poll(() => calls('/journal')).toBeGreaterThan(before)
  await lab.applyAction({ kind: 'guest-hang', guest: 'qemu/101' })
  await expect.poll(metrics.scrape, { interval: 250 }).toContain(`${resets(101)} 1`)
  expect(await metrics.scrape()).toContain(`${resets(100)} 1`)
  await expect
    .poll(async () => (await run('alerts list --all --json')).text, { interval: 250 })
    .toMatch(/(?=.*"ProxmoxGuestReset")(?=.*"guest": "qemu\/101").*db \(101\) on pve1 was reset by its watchdog/s)
  expect(await run('guests watchdog disable web')).toEqual(shows('ok', /removal.*qm reboot 100/s))
  await expect
    .poll(async () => (await run('alerts list --all --json')).text, { interval: 250 })
    .toContain('(Reason code: guest-patching)')
  expect(calls('/102/status/reset')).toBe(0)
  patching.report({ run: 'r1', guests: [], ended: true })
  await expect.poll(metrics.scrape, { interval: 250 }).toContain('guest="qemu/102",cause="recovery"} 1')
})
