import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { SwitchServer } from '../../../../src/lab/servers/switches/switch-server.ts'
import type { Outlet } from '../../../../src/lab/world/index.ts'
import { type Bmc, RmcpSessions } from './rmcp-sessions.ts'

const RMCP_IPMI_HEADER = Buffer.of(6, 0, 0xff, 7)
const FORMAT_RMCP_PLUS = 6
/** Each value holds the network function in its high byte and the command in its low byte. */
const COMMAND = {
  chassisStatus: 0x0001,
  chassisControl: 0x0002,
  deviceId: 0x0601,
  systemGuid: 0x0637,
  capabilities: 0x0638,
  setPrivilege: 0x063b,
  closeSession: 0x063c,
}
const COMPLETION_OK = 0
const INVALID_COMMAND = 0xc1

/**
 * Emulates a BMC that implements enough of IPMI 2.0 for the real ipmitool. The first outlet of a simulated power strip
 * represents the chassis power.
 */
export class IpmiServer extends SwitchServer implements Bmc {
  cipher: Bmc['cipher'] = 3
  cipherMismatchBehavior: Bmc['cipherMismatchBehavior'] = 'unknown'
  privilege = 3
  /** Bits 6 and 5 of the first byte of Get Chassis Status. */
  restorePolicy = 2
  /** The completion code that the BMC returns for the Get System GUID command. */
  guidCompletionCode = COMPLETION_OK
  readonly #sessions = new RmcpSessions(this)
  readonly #udp = createSocket('udp4')

  get guid(): Buffer {
    return Buffer.from(this.environment.strip.deviceId.slice(0, 32), 'hex')
  }

  settings(password: object): Record<string, unknown> {
    return { driver: 'ipmi', address: this.address, port: this.port, username: this.login?.username, password }
  }

  override outletName(): string {
    return ''
  }

  /** Listens on the given UDP port. A TCP listener is also opened, but only to track whether the BMC is reachable. */
  override async listen(address: string, port: number): Promise<this> {
    await once(this.#udp.bind(port, address), 'listening')
    await super.listen(address, 0)
    this.#udp.on('message', (datagram, from) => {
      const response = this.exchange(() => this.#handleDatagram(datagram))
      if (response !== undefined) this.#udp.send([RMCP_IPMI_HEADER, response], from.port, from.address, () => {})
    })
    return this
  }

  override get port(): number {
    return this.#udp.address().port
  }

  override stop(): Promise<void> {
    this.#udp.close()
    return super.stop()
  }

  protected serve(socket: Socket): void {
    socket.destroy()
  }

  #handleDatagram(datagram: Buffer): Buffer | undefined {
    if (!datagram.subarray(0, 4).equals(RMCP_IPMI_HEADER)) return undefined
    const packet = datagram.subarray(4)
    try {
      if (packet[0] !== FORMAT_RMCP_PLUS) return respondWithoutSession(packet.subarray(10))
      return this.#sessions.handlePacket(packet, (message) =>
        buildResponse(message, this.#execute(parseCommand(message), message.readUInt8(6))),
      )
    } catch {
      // A real BMC drops packets that it cannot parse.
      return undefined
    }
  }

  #execute(command: number, argument: number): number[] {
    const chassis = this.environment.strip.outlets[0] as Outlet
    switch (command) {
      case COMMAND.chassisStatus:
        return [COMPLETION_OK, Number(chassis.on) | (this.restorePolicy << 5), 0, 0]
      case COMMAND.chassisControl:
        if (argument > 1) return [INVALID_COMMAND]
        this.switchRelay(chassis, argument === 1)
        return [COMPLETION_OK]
      case COMMAND.deviceId:
        return [COMPLETION_OK, 0x20, 1, 1, 0, 2, 0x80, 0, 0, 0, 0, 0]
      case COMMAND.systemGuid:
        return this.guidCompletionCode === COMPLETION_OK ? [COMPLETION_OK, ...this.guid] : [this.guidCompletionCode]
      case COMMAND.setPrivilege:
        return [COMPLETION_OK, argument]
      case COMMAND.closeSession:
        return [COMPLETION_OK]
      default:
        return [INVALID_COMMAND]
    }
  }
}

const parseCommand = (message: Buffer): number => ((message.readUInt8(1) >> 2) << 8) | message.readUInt8(5)

/**
 * Handles a request that is sent outside a session. The only supported command is "Get Channel Authentication
 * Capabilities". The response reports that channel 1 accepts IPMI 2.0 logins with a username.
 */
function respondWithoutSession(message: Buffer): Buffer | undefined {
  if (parseCommand(message) !== COMMAND.capabilities) return undefined
  const response = buildResponse(message, [COMPLETION_OK, 1, 0x80, 0x04, 0x02, 0, 0, 0, 0])
  return Buffer.concat([Buffer.alloc(9), Buffer.of(response.length), response])
}

/**
 * Builds an IPMI response. The request's source and destination addresses are swapped, and its network function code is
 * incremented by one.
 */
function buildResponse(request: Buffer, data: readonly number[]): Buffer {
  const [responder = 0, netFn = 0, , requester = 0, sequence = 0, command = 0] = request
  const withChecksum = (bytes: number[]) => [...bytes, -bytes.reduce((sum, byte) => sum + byte) & 0xff]
  return Buffer.from([
    ...withChecksum([requester, netFn + 4]),
    ...withChecksum([responder, sequence, command, ...data]),
  ])
}
