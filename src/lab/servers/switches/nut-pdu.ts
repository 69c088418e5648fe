import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { armTimer, clearTimers, type Outlet } from '../../world/index.ts'
import { quoteNutValue, splitNutLine } from '../upsd/tokenizer.ts'
import { SwitchServer } from './switch-server.ts'

const PDU_NAME = 'pdu'

type Session = { USERNAME?: string; PASSWORD?: string }

/** Emulates upsd with one switched PDU, based on server/netinstcmd.c and server/netuser.c of NUT 2.8.5. */
export class NutPduServer extends SwitchServer {
  /**
   * If true, upsd serves cached values and does not detect that the PDU is offline. This simulates a NUT driver that
   * has not yet polled the PDU again.
   */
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
      const reply = this.exchange(() => this.#handleCommand(splitNutLine(line) ?? [], session))
      if (reply === undefined) socket.destroy()
      else socket.write(`${reply}\n`)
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
    return verb === 'LOGIN' ? 'OK' : this.#handleInstantCommand(rest)
  }

  get #isStale(): boolean {
    return !this.isBetweenPolls && !this.isDeviceReachable
  }

  #handleList(subcommand: string | undefined, name: string | undefined): string {
    const formatList = (header: string, rows: string[]) =>
      [`BEGIN LIST ${header}`, ...rows.map((row) => `${header} ${row}`), `END LIST ${header}`].join('\n')
    if (subcommand === 'UPS') return formatList('UPS', [`${PDU_NAME} "Rack PDU"`])
    if (name !== PDU_NAME) return 'ERR UNKNOWN-UPS'
    if (this.#isStale) return 'ERR DATA-STALE'
    if (subcommand === 'CMD') return formatList(`CMD ${PDU_NAME}`, this.commands())
    if (subcommand !== 'VAR') return 'ERR INVALID-ARGUMENT'
    if (!this.isBetweenPolls) this.#variables = this.poll()
    return formatList(
      `VAR ${PDU_NAME}`,
      this.#variables.map(([key, value]) => `${key} ${quoteNutValue(value)}`),
    )
  }

  /** Handles INSTCMD. An OK means only that the command was passed to the driver. */
  #handleInstantCommand([command = '', argument]: string[]): string {
    if (this.#isStale) return 'ERR DATA-STALE'
    if (!this.commands().includes(command)) return 'ERR CMD-NOT-SUPPORTED'
    if (this.isDeviceReachable) this.executeCommand(command, argument)
    return 'OK'
  }

  // The following methods emulate the NUT driver. They can also serve as the driver for a real upsd.

  commands(): string[] {
    const outletNames = this.environment.strip.outlets.map(({ index }) => `outlet.${index + 1}`)
    return ['outlet', ...outletNames].flatMap((outlet) =>
      ['off', 'on', 'on.delay'].map((subcommand) => `${outlet}.load.${subcommand}`),
    )
  }

  poll(): [string, string][] {
    const { outlets, deviceId } = this.environment.strip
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
    const [, number, subcommand] = /^outlet(?:\.(\d+))?\.load\.(.+)$/.exec(command) ?? []
    for (const outlet of this.environment.strip.outlets) {
      if (number !== undefined && Number(number) !== outlet.index + 1) continue
      if (subcommand !== 'on.delay') this.switchRelay(outlet, subcommand === 'on')
      else this.#scheduleDelayedOn(outlet, Number(argument))
    }
  }

  #scheduleDelayedOn(outlet: Outlet, seconds: number): void {
    clearTimers(outlet)
    if (seconds >= 0) armTimer(this.environment.world, outlet, seconds * 1000, true)
  }
}
