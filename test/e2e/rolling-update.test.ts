import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, type TestContext, test } from 'vitest'
import type { UpdatesResponse } from '../../src/api/updates.ts'
import { homeLabWithCluster } from '../../src/lab/world/index.ts'
import { type DebianHost, makeKey } from '../peers/debian-host.ts'
import { PackageRepository } from '../peers/package-repository.ts'
import { cannotBootProxmox, kernelUpdate, NEW, OLD } from '../peers/updates/proxmox-host.ts'
import { bootInsideNode } from './site/debian-node.ts'
import { openSite } from './site/lab-site.ts'
import { labCluster } from './site/power-site.ts'

if (cannotBootProxmox) console.warn(`skipped: a rolling update of real Debians: ${cannotBootProxmox}`)

/** The number of lab seconds per real second. */
const PACE = 20
/** This port is below the kernel's ephemeral range, and the addresses belong to this lab alone. */
const SSH_PORT = 20_022
const SLOWLY = { interval: 1000, timeout: 600_000 }

/** Nodes with a new kernel waiting. On pve1 dpkg waits for /run/go; on pve2 the new kernel hangs. */
async function openNodes(context: TestContext, names: readonly string[], rebootDeadline: string) {
  const site = await openSite(context, { spec: homeLabWithCluster(), timeScale: PACE })
  const repository = new PackageRepository()
  context.onTestFinished(() => repository.remove())
  const postinst = `echo ran >>/var/log/tool
    case $(hostname) in
      pve1) until [ -e /run/go ]; do sleep 0.2; done ;;
      pve2) echo hangs >/boot/vmlinuz-${NEW} ;;
    esac`
  repository.publish(
    ...['tool', 'proxmox-default-kernel'].map((name) => ({ name, version: '1' })),
    ...kernelUpdate(NEW),
    { name: 'tool', version: '2', postinst },
  )
  const ssh = { keyFile: makeKey(join(site.directory, 'key')), port: SSH_PORT }
  const hosts: DebianHost[] = []
  for (const name of names) {
    const host = await bootInsideNode(context, site.lab, { name, repository, ...ssh })
    await host.must('dpkg -i /srv/packages/{tool,proxmox-default-kernel}_1.deb')
    hosts.push(host)
  }
  site.configure((configuration) => ({
    ...configuration,
    rounds: { interval: `${site.here(2000)}ms`, failureThreshold: 4 },
    deviceCheck: '30s',
    proxmox: [{ ...labCluster(site), ssh }],
    updates: { hosts: names, onHungReboot: 'cycle', rebootDeadline, blockingAlerts: [], localDisks: 'copy' },
  }))
  return { site, hosts }
}

/**
 * Runs an update as far as it gets, and kills the watchdog while dpkg runs on pve1. Returns the history of each host.
 */
async function update(context: TestContext, names: readonly string[], rebootDeadline: string) {
  const { site, hosts } = await openNodes(context, names, rebootDeadline)
  const pve1 = hosts[0] as DebianHost
  const cluster = () => site.lab.state().clusters[0]
  const guestsBefore = cluster()?.guests
  let daemon = await site.startWatching()
  context.onTestFailed(() => console.error(daemon.output.slice(-12_000)))
  const run = async () => (JSON.parse((await daemon.ask('GET', '/api/v1/updates')).text) as UpdatesResponse).run

  expect(await daemon.ask('POST', '/api/v1/updates/run', { by: 'test' })).toMatchObject({ status: 200 })
  await expect.poll(() => existsSync(pve1.debian.path('/var/log/tool')), SLOWLY).toBe(true)
  expect(cluster()?.guests.filter(({ node, running }) => node === 'pve1' && running)).toEqual([])
  await daemon.kill()
  daemon = site.start()
  await daemon.sees(() => true, 'life after the kill')
  await expect.poll(async () => (await run())?.sentence, SLOWLY).toContain('Setting up tool')
  await pve1.must('touch /run/go')
  await expect.poll(async () => (await run())?.state, SLOWLY).toMatch(/stopped|finished/)

  expect(cluster()?.nodes.filter(({ haState, quorate }) => haState !== 'online' || !quorate)).toEqual([])
  await expect.poll(() => cluster()?.guests).toEqual(guestsBefore)
  const history = `exec 2>/dev/null
    echo tool: $(cat /var/log/tool), booted: $(cat /var/log/booted-kernels), pinned: $(cat /etc/kernel/*-pin)`
  const hostHistories = await Promise.all(hosts.map((host) => host.must(history)))
  return { run: await run(), cuts: site.lab.state().cuts, hostHistories }
}

describe.skipIf(cannotBootProxmox)('the daemon with real Debians as its nodes', () => {
  const updated = `tool: ran, booted: ${NEW}, pinned:`

  test('an update goes on to the new kernel after the watchdog is killed while dpkg runs', async (context) => {
    expect(await update(context, ['pve1'], '15m')).toMatchObject({
      run: { state: 'finished', hosts: [{ result: 'updated', packages: 3 }] },
      hostHistories: [updated],
      cuts: [],
    })
  })

  test('the outlet brings a hung host back on its old kernel, and the next host is left alone', async (context) => {
    if (!process.env.HUNG_REBOOT) context.skip('it waits for real deadlines of minutes; set HUNG_REBOOT=1')
    const hosts = ['updated', 'incomplete', 'not-updated'].map((result) => ({ result }))
    expect(await update(context, ['pve1', 'pve2', 'pve3'], '1m')).toMatchObject({
      run: { state: 'stopped', code: 'wrong-kernel', hosts },
      hostHistories: [updated, `tool: ran, booted: ${NEW} ${OLD}, pinned: ${OLD}`, 'tool: , booted: , pinned:'],
      cuts: [{ host: 'pve2', previousHostState: 'hung', byOutlet: 'strip/1' }],
    })
  })
})
