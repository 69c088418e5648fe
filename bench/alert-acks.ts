import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { ChannelServer } from '../src/lab/servers/channels/channel-server.ts'
import { WebhookEmulator } from '../test/support/emulators/channels/webhook.ts'
import { AlertDaemon, PORT, TOKEN } from './alert-daemon.ts'
import { type AckStats, alertmanagerPayload, postAll } from './hook-clients.ts'
import { median } from './median.ts'
import { type BenchModule, rowWithMaxRatio, rowWithMinRatio } from './row.ts'

const CLIENTS = 64
const POSTS_PER_ROUND = 6_000
const ROUNDS = 3
const MIN_RATE_RATIO = 0.34
const MAX_P99_RATIO = 4.6

/**
 * Measures how fast the daemon stores and acknowledges alerts that arrive over HTTP. The baseline is the same webhook
 * endpoint without a database.
 */
export const benchAlertAcks: BenchModule = async () => {
  const sink = await ChannelServer.open(new WebhookEmulator())
  const daemon = await AlertDaemon.start(`${sink.url}/hook`)
  const baselineServer = spawn(process.execPath, [fileURLToPath(new URL('./hook-without-write.ts', import.meta.url))], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  try {
    const [line] = (await once(baselineServer.stdout, 'data')) as [Buffer]
    const path = '/hooks/alertmanager'
    const ours = { host: '127.0.0.1', port: PORT, path, token: TOKEN }
    const peer = { host: '127.0.0.1', port: Number(line.toString()), path }
    let postCount = 0
    const runRound = async () => {
      const from = postCount
      postCount += POSTS_PER_ROUND
      const daemonStats = await postAll(ours, (index) => alertmanagerPayload(from + index), POSTS_PER_ROUND, CLIENTS)
      // A busy daemon would slow down the baseline.
      await daemon.waitUntilIdle()
      return { watchdog: daemonStats, baseline: await postAll(peer, alertmanagerPayload, POSTS_PER_ROUND, CLIENTS) }
    }
    await runRound()
    const rounds: { watchdog: AckStats; baseline: AckStats }[] = []
    for (let index = 0; index < ROUNDS; index += 1) rounds.push(await runRound())
    const refusedCount = rounds.reduce((sum, round) => sum + round.watchdog.rejectedCount, 0)
    if (refusedCount > 0) throw new Error(`${refusedCount} posts were not acknowledged`)
    return buildResultRows(rounds)
  } finally {
    baselineServer.stdin.end()
    await daemon.stop()
    await sink.stop()
  }
}

function buildResultRows(rounds: readonly { readonly watchdog: AckStats; readonly baseline: AckStats }[]) {
  const medians = (statistic: keyof AckStats) => ({
    measured: median(rounds.map(({ watchdog }) => watchdog[statistic])),
    baseline: median(rounds.map(({ baseline }) => baseline[statistic])),
  })
  const name = `durable acks over HTTP, ${CLIENTS} clients (peer: the same without a write)`
  return [
    rowWithMinRatio(MIN_RATE_RATIO, { name, ...medians('perSecond'), unit: 'acks/s' }),
    rowWithMaxRatio(MAX_P99_RATIO, { name: 'their 99th percentile', ...medians('p99Ms'), unit: 'ms' }),
  ]
}
