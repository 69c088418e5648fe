import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { armTimer, clearTimers, type Outlet } from '../../world/index.ts'
import { quoteNutValue, splitNutLine } from '../upsd/words.ts'
import { SwitchServer } from './switch-server.ts'

const PDU_NAME = 'pdu'

type Session = { USERNAME?: string; PASSWORD?: string }

/** Emulates upsd with one switched PDU, based on server/netinstcmd.c and server/netuser.c of NUT 2.8.5. */
export class NutPduServer extends SwitchServer {
  /** While the driver is between polls, upsd serves cached values and does not notice that the PDU is offline. */
  isBetweenPolls = false
  protected override readonly isHub = true
  #variables: [string, string][] = []

  settings(password: object): Record<string, unknown> {
    const { address: server, port, login } = this
    return { driver: 'nut', server, port, upsName: PDU_NAME, username: login?.username, password, timer: true }
  }

  override outletName(index: number): string {
    return String(index + 1)
  }

  protected serve(socket: Socket): void {
    const session: Session = {}
    const lines = createInterface({ input: socket }).on('error', () => {})
    lines.on('line', (line) => {
      const answer = this.exchange(() => this.#handleCommand(splitNutLine(line) ?? [], session))
      if (answer === undefined) socket.destroy()
      else socket.write(`${answer}\n`)
    })
  }

  #handleCommand([verb, first, ...rest]: string[], session: Session): string {
    if (verb === 'USERNAME' || verb === 'PASSWORD') {
      session[verb] = first
      return 'OK'
    }
    if (verb === 'LIST') return this.#handleList(first, rest[0])
    if (verb !== 'LOGIN' && verb !== 'INSTCMD') return 'ERR UNKNOWN-COMMAND'
    if (session.USERNAME === undefined) return 'ERR USERNAME-REQUIRED'
    if (first !== PDU_NAME) return 'ERR UNKNOWN-UPS'
    if (session.USERNAME !== this.login?.username || session.PASSWORD !== this.login.password)
      return 'ERR ACCESS-DENIED'
    return verb === 'LOGIN' ? 'OK' : this.#instantCommand(rest)
  }

  get #isStale(): boolean {
    return !this.isBetweenPolls && !this.isDeviceReachable
  }

  #handleList(what: string | undefined, name: string | undefined): string {
    const listed = (head: string, rows: string[]) =>
      [`BEGIN LIST ${head}`, ...rows.map((row) => `${head} ${row}`), `END LIST ${head}`].join('\n')
    if (what === 'UPS') return listed('UPS', [`${PDU_NAME} "Rack PDU"`])
    if (name !== PDU_NAME) return 'ERR UNKNOWN-UPS'
    if (this.#isStale) return 'ERR DATA-STALE'
    if (what === 'CMD') return listed(`CMD ${PDU_NAME}`, this.commands())
    if (what !== 'VAR') return 'ERR INVALID-ARGUMENT'
    if (!this.isBetweenPolls) this.#variables = this.poll()
    return listed(
      `VAR ${PDU_NAME}`,
      this.#variables.map(([key, value]) => `${key} ${quoteNutValue(value)}`),
    )
  }

  /** Handles INSTCMD. An OK means only that the command was passed to the driver. */
  #instantCommand([command = '', argument]: string[]): string {
    if (this.#isStale) return 'ERR DATA-STALE'
    if (!this.commands().includes(command)) return 'ERR CMD-NOT-SUPPORTED'
    if (this.isDeviceReachable) this.executeCommand(command, argument)
    return 'OK'
  }

  // Returns the supported instant commands. This method and the following ones emulate the NUT driver, so they can also
  // serve as the driver for a real upsd.

  commands(): string[] {
    const own = this.site.strip.outlets.map(({ index }) => `outlet.${index + 1}`)
    return ['outlet', ...own].flatMap((outlet) => ['off', 'on', 'on.delay'].map((what) => `${outlet}.load.${what}`))
  }

  poll(): [string, string][] {
    const { outlets, deviceId } = this.site.strip
    return [
      ['device.model', 'Lab ePDU'],
      ['device.serial', deviceId.slice(-10)],
      ...outlets.flatMap(({ index, alias, on, watts }): [string, string][] => [
        [`outlet.${index + 1}.desc`, alias],
        [`outlet.${index + 1}.status`, on ? 'on' : 'off'],
        [`outlet.${index + 1}.realpower`, watts.toFixed(0)],
      ]),
    ]
  }

  executeCommand(command: string, argument: string | undefined): void {
    const [, number, what] = /^outlet(?:\.(\d+))?\.load\.(.+)$/.exec(command) ?? []
    for (const outlet of this.site.strip.outlets) {
      if (number !== undefined && Number(number) !== outlet.index + 1) continue
      if (what !== 'on.delay') this.switchRelay(outlet, what === 'on')
      else this.#scheduleDelayedOn(outlet, Number(argument))
    }
  }

  #scheduleDelayedOn(outlet: Outlet, seconds: number): void {
    clearTimers(outlet)
    if (seconds >= 0) armTimer(this.site.world, outlet, seconds * 1000, true)
  }
}
