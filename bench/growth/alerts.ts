import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { createLog } from '../../src/app/log.ts'
import { type StartedDaemon, startDaemon } from '../../src/app/start.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import type { AlertUpdate } from '../../src/core/alert-catalog/types.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { WebhookEmulator } from '../../src/lab/servers/channels/webhook.ts'
import { alertUpdate } from '../../src/store/alerts/samples.ts'
import type { BenchModule } from '../row.ts'
import { measureGrowth } from './measure.ts'

const ALERT_SCALE = { of: 'alerts', usual: 500 }
const ALERTS_PER_POST = 10
const FIRST_PORT = 18_800

/** Measures accepting alerts while their channel is down, and restarting with those alerts queued. */
export const benchAlertScaling: BenchModule = async () => {
  const sink = await ChannelServer.open(new WebhookEmulator())
  sink.mode = 'reset'
  const directory = mkdtempSync(join(tmpdir(), 'bench-growing-alerts-'))
  const states = new Map<number, string>()
  try {
    const takenIn = await measureGrowth({
      ...ALERT_SCALE,
      name: 'taking alerts in, until each is queued',
      prepare: async (count, index) => {
        const state = mkdtempSync(join(directory, 'state-'))
        states.set(count, state)
        const started = await startBenchDaemon(state, sink.url, index)
        return { run: () => acceptAlerts(started, count), close: () => stopBenchDaemon(started) }
      },
    })
    const begun = await measureGrowth({
      ...ALERT_SCALE,
      name: 'start with alerts queued',
      prepare: (count, index) => {
        const state = mkdtempSync(join(directory, 'state-'))
        cpSync(states.get(count) as string, state, { recursive: true })
        let started: StartedDaemon | undefined
        return {
          run: async () => {
            started = await startBenchDaemon(state, sink.url, index)
            await waitForEmptyInbox(started)
          },
          close: () => (started === undefined ? undefined : stopBenchDaemon(started)),
        }
      },
    })
    return [takenIn, begun]
  } finally {
    await sink.stop()
    rmSync(directory, { recursive: true, force: true })
  }
}

async function startBenchDaemon(stateDirectory: string, sink: string, index: number): Promise<StartedDaemon> {
  const text = [
    `stateDirectory: ${stateDirectory}`,
    `http: { listen: 127.0.0.1, port: ${FIRST_PORT + index} }`,
    'hooks: { token: { env: HOOK_TOKEN } }',
    `channels: [{ name: sink, type: webhook, url: "${sink}/hook" }]`,
    'alerts: { drill: { every: 0s }, groupBy: [alertname] }',
  ].join('\n')
  const load = () =>
    loadConfiguration({ file: join(stateDirectory, 'config.yaml'), text, env: { HOOK_TOKEN: 'bench' } })
  const started = await startDaemon({ load, clock: new SystemClock(), log: createLog('silent'), onFatal: () => {} })
  if (!started.ok) throw new Error(JSON.stringify(started))
  return started
}

async function acceptAlerts(started: StartedDaemon, count: number): Promise<void> {
  for (let from = 0; from < count; from += ALERTS_PER_POST) {
    const outcome = await started.daemon.alerting.accept(
      Array.from({ length: ALERTS_PER_POST }, (_, at) => makeAlert(from + at)),
    )
    if (!outcome.ok) throw new Error(outcome.sentence)
  }
  await waitForEmptyInbox(started)
}

const makeAlert = (index: number): AlertUpdate =>
  alertUpdate(`Alert${Math.floor(index / ALERTS_PER_POST)}`, {
    fingerprint: index.toString(16).padStart(16, '0'),
    labels: { alertname: `Alert${Math.floor(index / ALERTS_PER_POST)}`, instance: `host${index}` },
    startsMs: Date.now(),
  })

async function waitForEmptyInbox({ daemon }: StartedDaemon): Promise<void> {
  while (daemon.alerting.status().inbox > 0) await sleep(10)
}

function stopBenchDaemon(started: StartedDaemon): Promise<void> {
  const hurry = new AbortController()
  hurry.abort()
  return started.stop(hurry.signal)
}
