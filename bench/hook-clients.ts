import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { collectGarbage } from './gc.ts'

export type AckStats = { readonly perSecond: number; readonly p99Ms: number; readonly rejectedCount: number }

const STATUS_CODE_OFFSET = 'HTTP/1.1 '.length

/** A minimal HTTP client that sends one request at a time over a persistent connection. */
class RawHttpClient {
  readonly #socket: Socket
  #onResponse: ((status: number) => void) | undefined
  #buffer = ''

  constructor(socket: Socket) {
    this.#socket = socket
    socket.setNoDelay(true)
    socket.setEncoding('latin1').on('data', (chunk: string) => this.#onData(chunk))
  }

  send(request: Buffer): Promise<number> {
    return new Promise((resolve) => {
      this.#onResponse = resolve
      this.#socket.write(request)
    })
  }

  close(): void {
    this.#socket.destroy()
  }

  #onData(chunk: string): void {
    this.#buffer += chunk
    const end = this.#buffer.indexOf('\r\n\r\n')
    if (end < 0) return
    const length = Number(/content-length: (\d+)/i.exec(this.#buffer)?.[1] ?? 0)
    if (this.#buffer.length < end + 4 + length) return
    const status = Number(this.#buffer.slice(STATUS_CODE_OFFSET, STATUS_CODE_OFFSET + 3))
    this.#buffer = this.#buffer.slice(end + 4 + length)
    this.#onResponse?.(status)
  }
}

/**
 * Sends `count` POST requests from several concurrent clients. Each client sends its next request as soon as it gets a
 * response. The requests are built in advance, because the clients compete for CPU with the server under test. Each
 * client first sends a warm-up request, so that connection setup is not measured.
 */
export async function postAll(
  endpoint: { readonly host: string; readonly port: number; readonly path: string; readonly token?: string },
  buildBody: (index: number) => string,
  count: number,
  clientCount: number,
): Promise<AckStats> {
  const { host, port, path, token } = endpoint
  const authorization = token === undefined ? '' : `authorization: Bearer ${token}\r\n`
  const head = `POST ${path} HTTP/1.1\r\nhost: bench\r\n${authorization}content-type: application/json\r\n`
  const warmUpRequest = Buffer.from(`GET ${path} HTTP/1.1\r\nhost: bench\r\n${authorization}\r\n`)
  const requests = Array.from({ length: count }, (_, index) => {
    const body = buildBody(index)
    return Buffer.from(`${head}content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`)
  })
  const connections = await Promise.all(
    Array.from({ length: clientCount }, async () => {
      const socket = connect({ host, port })
      await once(socket, 'connect')
      const client = new RawHttpClient(socket)
      await client.send(warmUpRequest)
      return client
    }),
  )
  const latencies = new Float64Array(count)
  let next = 0
  let rejectedCount = 0
  collectGarbage()
  const startMs = performance.now()
  const runClient = async (client: RawHttpClient) => {
    for (let index = next++; index < count; index = next++) {
      const sentAtMs = performance.now()
      const status = await client.send(requests[index] as Buffer)
      latencies[index] = performance.now() - sentAtMs
      if (status !== 200) rejectedCount += 1
    }
  }
  await Promise.all(connections.map(runClient))
  const perSecond = (count * 1_000) / (performance.now() - startMs)
  for (const client of connections) client.close()
  return { perSecond, p99Ms: latencies.sort()[Math.floor(count * 0.99)] ?? 0, rejectedCount }
}

/** Returns an Alertmanager webhook payload with one alert, about 1.5 kB in size. */
export function alertmanagerPayload(number: number): string {
  const labels = {
    alertname: 'HostDown',
    severity: 'critical',
    number: String(number),
    host: `pve${number % 50}`,
    cluster: 'home',
    job: 'node',
    instance: `10.0.${number % 256}.7:9100`,
  }
  const annotations = { summary: `pve${number % 50} is down`, description: 'It did not answer its probes. '.repeat(30) }
  const alert = {
    status: 'firing',
    labels,
    annotations,
    startsAt: '2026-03-01T02:10:00Z',
    endsAt: '0001-01-01T00:00:00Z',
    generatorURL: 'http://prometheus.example/graph',
    fingerprint: number.toString(16).padStart(16, '0'),
  }
  return JSON.stringify({
    version: '4',
    groupKey: '{}:{}',
    truncatedAlerts: 0,
    status: 'firing',
    receiver: 'watchdog',
    groupLabels: {},
    commonLabels: labels,
    commonAnnotations: annotations,
    externalURL: 'http://alertmanager.example',
    alerts: [alert],
  })
}
