import { applyLabAction, UPS_COMMANDS, type Ups, type UpsCommand, type World } from '../../world/index.ts'
import { quoteNutValue, splitNutLine } from './tokenizer.ts'
import { buildNutVariables } from './variables.ts'

/** The only user of the lab's upsd, which has all permissions. */
export const LAB_UPSD_USER = { username: 'lab', password: 'lab-only' }

const INVALID_ARGUMENT = 'ERR INVALID-ARGUMENT'
const ACCESS_DENIED = 'ERR ACCESS-DENIED'

export type UpsdEnvironment = {
  readonly world: World
  /** Advances the simulated world to the current time. */
  readonly advanceToNow: () => void
  readonly onChange: () => void
  /** The sessions that are logged in to each UPS, keyed by UPS name. */
  readonly logins: Map<string, Set<UpsdSession>>
}

type UpsdResponse = { readonly lines: readonly string[]; readonly close?: boolean }

/** Handles one client connection to the lab's upsd, line by line, as NUT's docs/net-protocol.txt specifies. */
export class UpsdSession {
  readonly #environment: UpsdEnvironment
  #username: string | undefined
  #password: string | undefined
  #loggedInUps: string | undefined
  #isTracking = false
  #lastTrackingId = 0

  constructor(environment: UpsdEnvironment) {
    this.#environment = environment
  }

  handleLine(line: string): UpsdResponse {
    this.#environment.advanceToNow()
    const args = splitNutLine(line)
    if (args === undefined) return { lines: ['ERR UNKNOWN-COMMAND'] }
    const [verb = '', ...rest] = args
    if (verb === 'LOGOUT') return { lines: ['OK Goodbye'], close: true }
    return { lines: this.#dispatch(verb.toUpperCase(), rest) }
  }

  end(): void {
    if (this.#loggedInUps !== undefined) this.#environment.logins.get(this.#loggedInUps)?.delete(this)
    this.#loggedInUps = undefined
  }

  #dispatch(verb: string, args: readonly string[]): readonly string[] {
    switch (verb) {
      case 'USERNAME':
        return this.#setCredential(args, 'username')
      case 'PASSWORD':
        return this.#setCredential(args, 'password')
      case 'LIST':
        return this.#handleList(args)
      case 'GET':
        return [this.#handleGet(args)]
      case 'LOGIN':
        return [this.#logIn(args)]
      case 'PRIMARY':
      case 'MASTER':
        return [
          this.#withUpsAndCredentials(args[0], () => (this.#isAuthenticated() ? `OK ${verb}-GRANTED` : ACCESS_DENIED)),
        ]
      case 'FSD':
        return [this.#withUpsAndCredentials(args[0], (ups) => this.#forceShutdown(ups))]
      case 'INSTCMD':
        return [this.#withUpsAndCredentials(args[0], (ups) => this.#handleInstantCommand(ups, args[1]))]
      case 'SET':
        return [this.#handleSet(args)]
      case 'STARTTLS':
        return ['ERR FEATURE-NOT-CONFIGURED']
      case 'VER':
        return ['Network UPS Tools upsd (lab)']
      case 'NETVER':
      case 'PROTVER':
        return ['1.3']
      case 'HELP':
        return ['Commands: HELP VER GET LIST SET INSTCMD LOGIN LOGOUT USERNAME PASSWORD STARTTLS']
      default:
        return ['ERR UNKNOWN-COMMAND']
    }
  }

  /** Stores the username or password. upsd does not verify them until a command requires authentication. */
  #setCredential([value]: readonly string[], keyword: 'username' | 'password'): readonly string[] {
    if (value === undefined) return [INVALID_ARGUMENT]
    if ((keyword === 'username' ? this.#username : this.#password) !== undefined) {
      return [`ERR ALREADY-SET-${keyword.toUpperCase()}`]
    }
    if (keyword === 'username') this.#username = value
    else this.#password = value
    return ['OK']
  }

  #isAuthenticated(): boolean {
    return this.#username === LAB_UPSD_USER.username && this.#password === LAB_UPSD_USER.password
  }

  #findUps(name: string | undefined): Ups | undefined {
    return this.#environment.world.upses.find((ups) => ups.name === name)
  }

  #withUpsAndCredentials(name: string | undefined, handler: (ups: Ups) => string): string {
    if (name === undefined) return INVALID_ARGUMENT
    const ups = this.#findUps(name)
    if (ups === undefined) return 'ERR UNKNOWN-UPS'
    if (this.#username === undefined) return 'ERR USERNAME-REQUIRED'
    return this.#password === undefined ? 'ERR PASSWORD-REQUIRED' : handler(ups)
  }

  #logIn([name]: readonly string[]): string {
    if (this.#loggedInUps !== undefined) return 'ERR ALREADY-LOGGED-IN'
    return this.#withUpsAndCredentials(name, (ups) => {
      if (!this.#isAuthenticated()) return ACCESS_DENIED
      this.#loggedInUps = ups.name
      const sessions = this.#environment.logins.get(ups.name) ?? new Set()
      this.#environment.logins.set(ups.name, sessions.add(this))
      return 'OK'
    })
  }

  #forceShutdown({ name }: Ups): string {
    if (!this.#isAuthenticated()) return ACCESS_DENIED
    applyLabAction(this.#environment.world, { kind: 'ups-fsd', ups: name })
    this.#environment.onChange()
    return 'OK FSD-SET'
  }

  #handleInstantCommand({ name }: Ups, command: string | undefined): string {
    if (command === undefined) return INVALID_ARGUMENT
    if (!this.#isAuthenticated()) return ACCESS_DENIED
    if (!isUpsCommand(command)) return 'ERR CMD-NOT-SUPPORTED'
    const result = applyLabAction(this.#environment.world, { kind: 'ups-command', ups: name, command })
    this.#environment.onChange()
    if (!result.ok) return 'ERR INSTCMD-FAILED'
    if (!this.#isTracking) return 'OK'
    this.#lastTrackingId += 1
    return `OK TRACKING lab-${this.#lastTrackingId}`
  }

  #handleSet([keyword, value]: readonly string[]): string {
    if (keyword?.toUpperCase() !== 'TRACKING') return 'ERR READONLY'
    if (value !== 'ON' && value !== 'OFF') return INVALID_ARGUMENT
    this.#isTracking = value === 'ON'
    return 'OK'
  }

  #handleGet([keyword = '', name, variable]: readonly string[]): string {
    if (keyword === 'TRACKING') return name === undefined ? (this.#isTracking ? 'ON' : 'OFF') : 'SUCCESS'
    const ups = this.#findUps(name)
    if (name === undefined) return INVALID_ARGUMENT
    if (ups === undefined) return 'ERR UNKNOWN-UPS'
    if (keyword === 'NUMLOGINS') return `NUMLOGINS ${name} ${this.#environment.logins.get(name)?.size ?? 0}`
    if (keyword === 'UPSDESC') return `UPSDESC ${name} ${quoteNutValue('The UPS of the lab')}`
    const driverError = getDriverError(ups)
    if (driverError !== undefined) return driverError
    const value = buildNutVariables(this.#environment.world, ups)[variable ?? '']
    if (keyword === 'VAR')
      return value === undefined ? 'ERR VAR-NOT-SUPPORTED' : `VAR ${name} ${variable} ${quoteNutValue(value)}`
    if (keyword === 'TYPE') return value === undefined ? 'ERR VAR-NOT-SUPPORTED' : `TYPE ${name} ${variable} NUMBER`
    return INVALID_ARGUMENT
  }

  #handleList([keyword = '', name]: readonly string[]): readonly string[] {
    const { world, logins } = this.#environment
    if (keyword === 'UPS') {
      return formatListResponse(
        'UPS',
        world.upses.map((ups) => `UPS ${ups.name} ${quoteNutValue('The UPS of the lab')}`),
      )
    }
    const ups = this.#findUps(name)
    if (name === undefined) return [INVALID_ARGUMENT]
    if (ups === undefined) return ['ERR UNKNOWN-UPS']
    if (keyword === 'CMD')
      return formatListResponse(
        `CMD ${name}`,
        UPS_COMMANDS.map((command) => `CMD ${name} ${command}`),
      )
    if (keyword === 'CLIENT') {
      return formatListResponse(
        `CLIENT ${name}`,
        [...(logins.get(name) ?? [])].map(() => `CLIENT ${name} 127.0.0.1`),
      )
    }
    const driverError = getDriverError(ups)
    if (driverError !== undefined) return [driverError]
    if (keyword === 'RW') return formatListResponse(`RW ${name}`, [])
    if (keyword !== 'VAR') return [INVALID_ARGUMENT]
    const rows = Object.entries(buildNutVariables(world, ups)).map(
      ([key, value]) => `VAR ${name} ${key} ${quoteNutValue(value)}`,
    )
    return formatListResponse(`VAR ${name}`, rows)
  }
}

function formatListResponse(header: string, rows: readonly string[]): readonly string[] {
  return [`BEGIN LIST ${header}`, ...rows, `END LIST ${header}`]
}

function getDriverError({ fault }: Ups): string | undefined {
  if (fault === 'stale') return 'ERR DATA-STALE'
  return fault === 'driver-gone' ? 'ERR DRIVER-NOT-CONNECTED' : undefined
}

function isUpsCommand(command: string): command is UpsCommand {
  return (UPS_COMMANDS as readonly string[]).includes(command)
}
