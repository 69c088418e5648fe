import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { alertmanagerMissing, startAlertmanager } from '../test/peers/alertmanager.ts'
import { AlertDaemon, PORT, TOKEN } from './alert-daemon.ts'
import { type BenchModule, rowWithoutLimit } from './row.ts'

/** The number of alerts in the latency test. They are sent one at a time, each in its own alert group. */
const SEQUENTIAL_ALERTS = 200
/** The number of alerts that are sent at once, in groups of ten. */
const BURST_ALERTS = 2_000
const ARRIVAL_TIMEOUT_MS = 60_000

/** A system under test, with a function that posts alerts to it. */
type AlertReceiver = { readonly name: string; readonly post: (alerts: readonly object[]) => Promise<void> }

/**
 * Compares the delivery times of the watchdog, which writes each alert to disk first, and Alertmanager, which keeps
 * alerts in memory.
 */
export const benchAlertDelivery: BenchModule = async () => {
  const missing = alertmanagerMissing()
  if (missing !== undefined) return [{ name: 'alerts to a sink, beside Alertmanager', skipped: missing }]
  const sink = await Sink.open()
  const alertmanager = await startAlertmanager(alertmanagerConfig(sink.url))
  const daemon = await AlertDaemon.start(sink.url, {
    alerts: ', groupWait: 0s, groupBy: [group]',
    rate: '{ burst: 1000, every: 1ms }',
  })
  try {
    const theirs: AlertReceiver = {
      name: 'theirs',
      post: (alerts) => post(`${alertmanager.url}/api/v2/alerts`, alerts),
    }
    const hookUrl = `http://127.0.0.1:${PORT}/hooks/alertmanager`
    const ours: AlertReceiver = { name: 'ours', post: (alerts) => post(hookUrl, toWebhookPayload(alerts)) }
    const sequentialLatencies = {
      ours: await measureSequentialLatency(ours, sink),
      theirs: await measureSequentialLatency(theirs, sink),
    }
    const burstMs = { ours: await measureBurstMs(ours, sink), theirs: await measureBurstMs(theirs, sink) }
    return [
      latencyRow(
        `p50 from POST to the sink, one alert after another (peer: Alertmanager)`,
        percentile(sequentialLatencies.ours, 0.5),
        percentile(sequentialLatencies.theirs, 0.5),
      ),
      latencyRow(
        `p99 of the same`,
        percentile(sequentialLatencies.ours, 0.99),
        percentile(sequentialLatencies.theirs, 0.99),
      ),
      latencyRow(
        `${BURST_ALERTS.toLocaleString('en')} alerts at once, in groups of ten, until the sink has them all`,
        burstMs.ours,
        burstMs.theirs,
      ),
    ]
  } finally {
    await daemon.stop()
    await alertmanager.stop()
    await sink.close()
  }
}

async function measureSequentialLatency(receiver: AlertReceiver, sink: Sink): Promise<number[]> {
  const latencies: number[] = []
  for (let index = 0; index < SEQUENTIAL_ALERTS; index += 1) {
    const id = `${receiver.name}-alone-${index}`
    const startMs = performance.now()
    await receiver.post([makeAlert(id, id)])
    await sink.waitFor(id)
    latencies.push(sink.getArrivalTimeMs(id) - startMs)
  }
  return latencies.sort((a, b) => a - b)
}

async function measureBurstMs(receiver: AlertReceiver, sink: Sink): Promise<number> {
  const ids = Array.from({ length: BURST_ALERTS }, (_, index) => `${receiver.name}-all-${index}`)
  const startMs = performance.now()
  for (let index = 0; index < ids.length; index += 10) {
    await receiver.post(ids.slice(index, index + 10).map((id) => makeAlert(id, `${receiver.name}-group-${index}`)))
  }
  for (const id of ids) await sink.waitFor(id)
  return Math.max(...ids.map((id) => sink.getArrivalTimeMs(id))) - startMs
}

function makeAlert(id: string, group: string): object {
  return {
    labels: { alertname: 'Bench', severity: 'critical', id, group },
    annotations: { summary: id },
    startsAt: new Date().toISOString(),
  }
}

function toWebhookPayload(alerts: readonly object[]): object {
  return { version: '4', status: 'firing', alerts: alerts.map((alert) => ({ status: 'firing', ...alert })) }
}

async function post(url: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${TOKEN}` }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${await response.text()}`)
  await response.arrayBuffer()
}

function alertmanagerConfig(sinkUrl: string): string {
  return [
    'route: { receiver: sink, group_by: [group], group_wait: 0s, group_interval: 1s, repeat_interval: 1h }',
    `receivers: [{ name: sink, webhook_configs: [{ url: "${sinkUrl}", send_resolved: false }] }]`,
    '',
  ].join('\n')
}

const percentile = (sorted: readonly number[], quantile: number) => sorted[Math.floor(sorted.length * quantile)] ?? 0

function latencyRow(name: string, measured: number, baseline: number) {
  return rowWithoutLimit({ name, measured, baseline, unit: 'ms' })
}

/** An HTTP server that accepts any POST and records when each alert first arrived. */
class Sink {
  readonly #server = createServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const now = performance.now()
      for (const [, id] of Buffer.concat(chunks)
        .toString('utf8')
        .matchAll(/"id":"([\w-]+)"/g)) {
        if (id !== undefined && !this.#arrivalTimes.has(id)) this.#arrivalTimes.set(id, now)
      }
      response.end('{}')
    })
  })
  readonly #arrivalTimes = new Map<string, number>()

  static async open(): Promise<Sink> {
    const sink = new Sink()
    sink.#server.listen(0, '127.0.0.1')
    await once(sink.#server, 'listening')
    return sink
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/hook`
  }

  getArrivalTimeMs(id: string): number {
    return this.#arrivalTimes.get(id) as number
  }

  async waitFor(id: string): Promise<void> {
    for (const startMs = performance.now(); !this.#arrivalTimes.has(id);) {
      if (performance.now() - startMs > ARRIVAL_TIMEOUT_MS) throw new Error(`${id} did not arrive`)
      await sleep(1)
    }
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections()
    this.#server.close()
    await once(this.#server, 'close')
  }
}
