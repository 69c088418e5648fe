import type { Socket } from 'node:net'
import { Listener } from '../listener.ts'
import { type UpsdEnvironment, UpsdSession } from './session.ts'

/** The maximum line length that upsd accepts. */
const MAX_LINE_LENGTH = 1_024

export type UpsdServerOptions = Omit<UpsdEnvironment, 'logins'>

/**
 * Emulates upsd. It is written from the protocol specification and shares no code with the watchdog's NUT client, so
 * that a bug in the client is not hidden by the same bug in the emulator.
 */
export class UpsdServer {
  readonly #listener: Listener
  readonly #environment: UpsdEnvironment

  private constructor(listener: Listener, environment: UpsdEnvironment) {
    this.#listener = listener
    this.#environment = environment
  }

  static async open(address: string, port: number, options: UpsdServerOptions): Promise<UpsdServer> {
    const environment: UpsdEnvironment = { ...options, logins: new Map() }
    const listener = await Listener.open(address, port, (socket) =>
      serveConnection(socket, environment, () => listener.isResponding()),
    )
    return new UpsdServer(listener, environment)
  }

  get address(): string {
    return this.#listener.address
  }

  get port(): number {
    return this.#listener.port
  }

  /**
   * Applies the current UPS faults to the listening socket. A single upsd serves all UPSes, so it stops responding if
   * any UPS has the `silent` fault.
   */
  follow(): Promise<void> {
    const isSilent = this.#environment.world.upses.some(({ fault }) => fault === 'silent')
    return this.#listener.set(isSilent ? 'silent' : 'answering')
  }

  stop(): Promise<void> {
    return this.#listener.stop()
  }
}

function serveConnection(socket: Socket, environment: UpsdEnvironment, isResponding: () => boolean): void {
  const session = new UpsdSession(environment)
  let pending = ''
  socket.setEncoding('utf8')
  socket.on('close', () => session.end())
  socket.on('data', (text: string) => {
    pending += text
    for (let end = pending.indexOf('\n'); end >= 0; end = pending.indexOf('\n')) {
      const line = pending.slice(0, end).replace(/\r$/, '')
      pending = pending.slice(end + 1)
      if (!isResponding()) continue
      const { lines, close } = session.handleLine(line)
      socket.write(`${lines.join('\n')}\n`)
      if (close === true) return socket.end()
    }
    if (pending.length > MAX_LINE_LENGTH) socket.destroy()
  })
}
