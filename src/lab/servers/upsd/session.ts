import { act, UPS_COMMANDS, type Ups, type UpsCommand, type World } from '../../world/index.ts'
import { nutVariables } from './variables.ts'
import { quoteNutValue, splitNutLine } from './words.ts'

/** The only user of the lab's upsd, which has all permissions. */
export const LAB_UPSD_USER = { username: 'lab', password: 'lab-only' }

const INVALID_ARGUMENT = 'ERR INVALID-ARGUMENT'
const ACCESS_DENIED = 'ERR ACCESS-DENIED'

export type UpsdEnvironment = {
  readonly world: World
  /** Advances the simulated world to the current time. */
  readonly catchUp: () => void
  readonly changed: () => void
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

  constructor(site: UpsdEnvironment) {
    this.#environment = site
  }

  answer(line: string): UpsdResponse {
    this.#environment.catchUp()
    const words = splitNutLine(line)
    if (words === undefined) return { lines: ['ERR UNKNOWN-COMMAND'] }
    const [verb = '', ...rest] = words
    if (verb === 'LOGOUT') return { lines: ['OK Goodbye'], close: true }
    return { lines: this.#dispatch(verb.toUpperCase(), rest) }
  }

  end(): void {
    if (this.#loggedInUps !== undefined) this.#environment.logins.get(this.#loggedInUps)?.delete(this)
    this.#loggedInUps = undefined
  }

  #dispatch(verb: string, words: readonly string[]): readonly string[] {
    switch (verb) {
      case 'USERNAME':
        return this.#setCredential(words, 'username')
      case 'PASSWORD':
        return this.#setCredential(words, 'password')
      case 'LIST':
        return this.#handleList(words)
      case 'GET':
        return [this.#handleGet(words)]
      case 'LOGIN':
        return [this.#logIn(words)]
      case 'PRIMARY':
      case 'MASTER':
        return [
          this.#withUpsAndCredentials(words[0], () => (this.#isAuthenticated() ? `OK ${verb}-GRANTED` : ACCESS_DENIED)),
        ]
      case 'FSD':
        return [this.#withUpsAndCredentials(words[0], (ups) => this.#forceShutdown(ups))]
      case 'INSTCMD':
        return [this.#withUpsAndCredentials(words[0], (ups) => this.#handleInstantCommand(ups, words[1]))]
      case 'SET':
        return [this.#handleSet(words)]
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
  #setCredential([word]: readonly string[], what: 'username' | 'password'): readonly string[] {
    if (word === undefined) return [INVALID_ARGUMENT]
    if ((what === 'username' ? this.#username : this.#password) !== undefined) {
      return [`ERR ALREADY-SET-${what.toUpperCase()}`]
    }
    if (what === 'username') this.#username = word
    else this.#password = word
    return ['OK']
  }

  #isAuthenticated(): boolean {
    return this.#username === LAB_UPSD_USER.username && this.#password === LAB_UPSD_USER.password
  }

  #findUps(name: string | undefined): Ups | undefined {
    return this.#environment.world.upses.find((ups) => ups.name === name)
  }

  #withUpsAndCredentials(name: string | undefined, ask: (ups: Ups) => string): string {
    if (name === undefined) return INVALID_ARGUMENT
    const ups = this.#findUps(name)
    if (ups === undefined) return 'ERR UNKNOWN-UPS'
    if (this.#username === undefined) return 'ERR USERNAME-REQUIRED'
    return this.#password === undefined ? 'ERR PASSWORD-REQUIRED' : ask(ups)
  }

  #logIn([name]: readonly string[]): string {
    if (this.#loggedInUps !== undefined) return 'ERR ALREADY-LOGGED-IN'
    return this.#withUpsAndCredentials(name, (ups) => {
      if (!this.#isAuthenticated()) return ACCESS_DENIED
      this.#loggedInUps = ups.name
      const held = this.#environment.logins.get(ups.name) ?? new Set()
      this.#environment.logins.set(ups.name, held.add(this))
      return 'OK'
    })
  }

  #forceShutdown({ name }: Ups): string {
    if (!this.#isAuthenticated()) return ACCESS_DENIED
    act(this.#environment.world, { kind: 'ups-fsd', ups: name })
    this.#environment.changed()
    return 'OK FSD-SET'
  }

  #handleInstantCommand({ name }: Ups, command: string | undefined): string {
    if (command === undefined) return INVALID_ARGUMENT
    if (!this.#isAuthenticated()) return ACCESS_DENIED
    if (!isUpsCommand(command)) return 'ERR CMD-NOT-SUPPORTED'
    const done = act(this.#environment.world, { kind: 'ups-command', ups: name, command })
    this.#environment.changed()
    if (!done.ok) return 'ERR INSTCMD-FAILED'
    if (!this.#isTracking) return 'OK'
    this.#lastTrackingId += 1
    return `OK TRACKING lab-${this.#lastTrackingId}`
  }

  #handleSet([what, value]: readonly string[]): string {
    if (what?.toUpperCase() !== 'TRACKING') return 'ERR READONLY'
    if (value !== 'ON' && value !== 'OFF') return INVALID_ARGUMENT
    this.#isTracking = value === 'ON'
    return 'OK'
  }

  #handleGet([what = '', name, variable]: readonly string[]): string {
    if (what === 'TRACKING') return name === undefined ? (this.#isTracking ? 'ON' : 'OFF') : 'SUCCESS'
    const ups = this.#findUps(name)
    if (name === undefined) return INVALID_ARGUMENT
    if (ups === undefined) return 'ERR UNKNOWN-UPS'
    if (what === 'NUMLOGINS') return `NUMLOGINS ${name} ${this.#environment.logins.get(name)?.size ?? 0}`
    if (what === 'UPSDESC') return `UPSDESC ${name} ${quoteNutValue('The UPS of the lab')}`
    const trouble = driverErrorOf(ups)
    if (trouble !== undefined) return trouble
    const value = nutVariables(this.#environment.world, ups)[variable ?? '']
    if (what === 'VAR')
      return value === undefined ? 'ERR VAR-NOT-SUPPORTED' : `VAR ${name} ${variable} ${quoteNutValue(value)}`
    if (what === 'TYPE') return value === undefined ? 'ERR VAR-NOT-SUPPORTED' : `TYPE ${name} ${variable} NUMBER`
    return INVALID_ARGUMENT
  }

  #handleList([what = '', name]: readonly string[]): readonly string[] {
    const { world, logins } = this.#environment
    if (what === 'UPS') {
      return listResponse(
        'UPS',
        world.upses.map((ups) => `UPS ${ups.name} ${quoteNutValue('The UPS of the lab')}`),
      )
    }
    const ups = this.#findUps(name)
    if (name === undefined) return [INVALID_ARGUMENT]
    if (ups === undefined) return ['ERR UNKNOWN-UPS']
    if (what === 'CMD')
      return listResponse(
        `CMD ${name}`,
        UPS_COMMANDS.map((command) => `CMD ${name} ${command}`),
      )
    if (what === 'CLIENT') {
      return listResponse(
        `CLIENT ${name}`,
        [...(logins.get(name) ?? [])].map(() => `CLIENT ${name} 127.0.0.1`),
      )
    }
    const trouble = driverErrorOf(ups)
    if (trouble !== undefined) return [trouble]
    if (what === 'RW') return listResponse(`RW ${name}`, [])
    if (what !== 'VAR') return [INVALID_ARGUMENT]
    const rows = Object.entries(nutVariables(world, ups)).map(
      ([key, value]) => `VAR ${name} ${key} ${quoteNutValue(value)}`,
    )
    return listResponse(`VAR ${name}`, rows)
  }
}

function listResponse(what: string, rows: readonly string[]): readonly string[] {
  return [`BEGIN LIST ${what}`, ...rows, `END LIST ${what}`]
}

function driverErrorOf({ fault }: Ups): string | undefined {
  if (fault === 'stale') return 'ERR DATA-STALE'
  return fault === 'driver-gone' ? 'ERR DRIVER-NOT-CONNECTED' : undefined
}

function isUpsCommand(word: string): word is UpsCommand {
  return (UPS_COMMANDS as readonly string[]).includes(word)
}
