import { setTimeout as sleep } from 'node:timers/promises'
import { ChannelServer } from '../src/lab/servers/channels/channel-server.ts'
import { WebhookEmulator } from '../src/lab/servers/channels/webhook.ts'
import { AlertDaemon, PORT, TOKEN } from './alert-daemon.ts'
import { payload, postAll } from './hook-clients.ts'
import { type BenchModule, unlimited, within } from './row.ts'

const ALERTS = 10_000
const MAX_MB = 150
/** The channel's rate limit allows one message of at most 50 alerts every 20 ms. */
const MIN_DRAIN_MS = (ALERTS / 50) * 20

type Status = { readonly inbox: number; readonly channels: readonly { readonly queued: number }[] }

/**
 * Queues ten thousand alerts for a channel that is down, then measures how the queue drains once the channel recovers.
 */
export const alertOutbox: BenchModule = async () => {
  const manners = new WebhookEmulator()
  const sink = await ChannelServer.open(manners)
  sink.mode = 'reset'
  const daemon = await AlertDaemon.start(`${sink.url}/hook`)
  try {
    const where = { host: '127.0.0.1', port: PORT, path: '/hooks/alertmanager', token: TOKEN }
    await postAll(where, payload, ALERTS, 16)
    const queued = async () => {
      const { inbox, channels } = await daemon.get<Status>('/api/v1/alerting')
      return inbox === 0 && (channels[0]?.queued ?? 0) >= ALERTS / 50
    }
    while (!(await queued())) await sleep(100)
    let mostMb = daemon.memoryMb('VmRSS')
    sink.mode = 'up'
    const begun = performance.now()
    while (alertsIn(manners) < ALERTS) {
      await sleep(100)
      mostMb = Math.max(mostMb, daemon.memoryMb('VmRSS'))
    }
    const drainMs = performance.now() - begun
    const name = `memory with ${ALERTS.toLocaleString('en')} alerts behind a dead channel, and while it drains`
    const draining = 'draining them (peer: what the rate limit lets through)'
    return [
      within(MAX_MB, { name, ours: mostMb, unit: 'MB' }),
      unlimited({ name: draining, ours: drainMs, peer: MIN_DRAIN_MS, unit: 'ms' }),
    ]
  } finally {
    await daemon.stop()
    await sink.stop()
  }
}

function alertsIn(manners: WebhookEmulator): number {
  let count = 0
  for (const { payload: message } of manners.deliveries.values()) {
    count += (message as unknown as { alerts: readonly unknown[] }).alerts.length
  }
  return count
}
