import { X509Certificate } from 'node:crypto'
import { afterEach, describe, expect, it } from 'vitest'
import { PacedClock } from '../../src/app/system-clock.ts'
import { watchCluster } from '../../src/clients/proxmox/watch.ts'
import { InMemorySecret } from '../../src/config/secret.ts'
import type { Event } from '../../src/core/state/types.ts'
import type { RebootReport } from '../../src/engine/reboots/deps.ts'
import { RebootWatch } from '../../src/engine/reboots/reboot-watch.ts'
import { LAB_CERTIFICATE } from '../../src/lab/servers/certificate.ts'
import { LAB_API_TOKEN, type Lab, startLab } from '../../src/lab/servers/index.ts'
import { homeLabWithCluster } from '../../src/lab/world/index.ts'
import { MemoryJournalTailStore } from '../../src/store/tails/memory-tails.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../support/lab/network.ts'
import { paceFor } from './site/slowness.ts'
import { SteadyClock } from './site/steady-clock.ts'

/** A journal counts as stale after one lab minute without a read. This pace leaves a busy machine 3 s for that. */
const PACE = 20
const NODES = ['pve1', 'pve2', 'pve3', 'pve4']
const cleanup: (() => unknown)[] = []
afterEach(async () => {
  for (const one of cleanup.splice(0).reverse()) await one()
})

/** Starts the lab's Proxmox API over TLS, the real client, and the service that explains reboots. */
async function start() {
  const pace = await paceFor(PACE)
  const steady = new SteadyClock()
  const lab = await startLab({
    spec: homeLabWithCluster(),
    network: await reserveSubnet(),
    ports: EPHEMERAL_PORTS,
    timeScale: pace,
    realNowMs: steady.nowMs,
  })
  cleanup.push(() => lab.stop())
  const clock = new PacedClock(pace, steady)
  const { hosts } = lab.state()
  const watch = watchCluster(
    {
      cluster: 'home',
      endpoints: hosts
        .filter(({ name }) => NODES.includes(name))
        .map(({ name, address, httpsPort }) => ({ url: `https://${address}:${httpsPort}`, node: name })),
      auth: { kind: 'token', id: LAB_API_TOKEN.id, secret: new InMemorySecret(LAB_API_TOKEN.secret) },
      tls: { fingerprint: new X509Certificate(LAB_CERTIFICATE).fingerprint256 },
      pollMs: 15_000,
      timeoutMs: 60_000,
    },
    { clock, random: () => 0.5 },
  )
  cleanup.push(() => watch.close())
  const rebooted: RebootReport[] = []
  const messages: string[] = []
  const events: Event[] = []
  const followed = new Set<string>()
  const reboots = new RebootWatch({
    clock,
    clusters: [{ watch, canReadJournals: true, findHostName: (node) => node }],
    journalTails: new MemoryJournalTailStore(),
    rebootCallbacks: {
      onReboot: (one) => rebooted.push(one),
      onFenceWarning: ({ node }, _, holds, sentence) => messages.push(`${node} ${holds} ${sentence}`),
      onCleanShutdown: ({ node }, _, kind) => messages.push(`${node} ${kind}`),
      onShutdownEnded: ({ node }) => messages.push(`${node} is back`),
    },
    listEvents: () => events,
    onNewLines: ({ node }) => followed.add(node),
  })
  reboots.start()
  cleanup.push(() => reboots.stop())
  // The first read of a journal returns only history.
  await expect.poll(() => followed.size).toBe(NODES.length)
  return { lab, watch, reboots, rebooted, messages, events, clock }
}

const state = (lab: Lab, host: string) => lab.state().hosts.find(({ name }) => name === host)?.state

describe('a node of the lab', () => {
  it('a node that is rebooted is seen to shut down, and its reboot is classified as clean', async () => {
    const { lab, rebooted, messages, reboots } = await start()
    await lab.applyAction({ kind: 'reboot', host: 'pve2' })
    await expect.poll(() => rebooted.length).toBe(1)
    expect(rebooted[0]).toMatchObject({
      cluster: 'home',
      node: 'pve2',
      severity: 'info',
      verdict: { cause: 'clean-reboot', confidence: 'certain' },
    })
    // The lab's API stops as soon as a shutdown begins, so only the node's peers see it leave.
    expect(messages).toContain('pve2 shut-down')
    expect(await reboots.reboots('pve2', -1)).toMatchObject({ ok: true, reboots: [{ boot: -1 }] })
  })

  it('a node that loses its cluster counts down and is fenced, and the fence is reported afterwards', async () => {
    const { lab, rebooted, messages } = await start()
    await lab.applyAction({ kind: 'partition', host: 'pve2' })
    await expect.poll(() => messages.some((line) => line.startsWith('pve2 true'))).toBe(true)
    await expect.poll(() => state(lab, 'pve2')).toBe('booting')
    await lab.applyAction({ kind: 'rejoin', host: 'pve2' })
    await expect.poll(() => rebooted.length).toBe(1)
    expect(rebooted[0]).toMatchObject({ node: 'pve2', severity: 'critical', verdict: { cause: 'quorum-loss-fence' } })
  })
})
