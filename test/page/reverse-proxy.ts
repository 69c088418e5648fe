import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { pipeline } from 'node:stream'
import { buffer } from 'node:stream/consumers'

const SUB_PATH = '/watchdog/'

/** A typical reverse proxy, which serves the page under a sub-path and adds X-Forwarded headers. */
export class ReverseProxy implements AsyncDisposable {
  /**
   * In `buffering` mode, a response is forwarded only after it has ended. In `dead` mode, connections stay open but
   * carry no data.
   */
  mode: 'passing' | 'buffering' | 'dead' = 'passing'
  readonly #target: string
  readonly #server = createServer((incoming, outgoing) => this.#forward(incoming, outgoing))

  private constructor(target: string) {
    this.#target = target
  }

  static async before(target: string): Promise<ReverseProxy> {
    const proxy = new ReverseProxy(target)
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening')
    return proxy
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${SUB_PATH}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections()
    await once(this.#server, 'close')
  }

  #forward(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { method, url = '' } = incoming
    if (this.mode === 'dead') return
    if (!url.startsWith(SUB_PATH)) return void outgoing.writeHead(404).end()
    const headers = { ...incoming.headers, 'x-forwarded-for': '192.0.2.7', 'x-forwarded-proto': 'http' }
    const call = request(this.#target + url.slice(SUB_PATH.length), { method, headers, agent: false }, (answer) => {
      this.#passOn(answer, outgoing).catch(() => outgoing.destroy())
    })
    call.on('error', () => outgoing.destroy())
    outgoing.on('close', () => call.destroy())
    pipeline(incoming, call, () => {})
  }

  async #passOn(answer: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const chunks = this.mode === 'buffering' ? [await buffer(answer)] : answer
    outgoing.writeHead(answer.statusCode ?? 502, answer.headers)
    for await (const chunk of chunks) if (this.mode !== 'dead') outgoing.write(chunk)
    outgoing.end()
  }
}
