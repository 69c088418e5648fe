import { act, UPS_COMMANDS, type Ups, type UpsCommand, type World } from '../../world/index.ts'
import { variablesOf } from './variables.ts'
import { quote, split } from './words.ts'

/** The only user of the lab's upsd, which has all permissions. */
export const LAB_UPSD_USER = { username: 'lab', password: 'lab-only' }

const INVALID_ARGUMENT = 'ERR INVALID-ARGUMENT'
const DENIED = 'ERR ACCESS-DENIED'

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
  readonly #site: UpsdEnvironment
  #username: string | undefined
  #password: string | undefined
  #login: string | undefined
  #isTracking = false
  #tracked = 0

  constructor(site: UpsdEnvironment) {
    this.#site = site
  }

  answer(line: string): UpsdResponse {
    this.#site.catchUp()
    const words = split(line)
    if (words === undefined) return { lines: ['ERR UNKNOWN-COMMAND'] }
    const [verb = '', ...rest] = words
    if (verb === 'LOGOUT') return { lines: ['OK Goodbye'], close: true }
    return { lines: this.#dispatch(verb.toUpperCase(), rest) }
  }

  end(): void {
    if (this.#login !== undefined) this.#site.logins.get(this.#login)?.delete(this)
    this.#login = undefined
  }

  #dispatch(verb: string, words: readonly string[]): readonly string[] {
    switch (verb) {
      case 'USERNAME':
        return this.#setCredential(words, 'username')
      case 'PASSWORD':
        return this.#setCredential(words, 'password')
      case 'LIST':
        return this.#list(words)
      case 'GET':
        return [this.#get(words)]
      case 'LOGIN':
        return [this.#logIn(words)]
      case 'PRIMARY':
      case 'MASTER':
        return [this.#onUps(words[0], () => (this.#isAuthenticated() ? `OK ${verb}-GRANTED` : DENIED))]
      case 'FSD':
        return [this.#onUps(words[0], (ups) => this.#forceShutdown(ups))]
      case 'INSTCMD':
        return [this.#onUps(words[0], (ups) => this.#command(ups, words[1]))]
      case 'SET':
        return [this.#set(words)]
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

  #ups(name: string | undefined): Ups | undefined {
    return this.#site.world.upses.find((ups) => ups.name === name)
  }

  #onUps(name: string | undefined, ask: (ups: Ups) => string): string {
    if (name === undefined) return INVALID_ARGUMENT
    const ups = this.#ups(name)
    if (ups === undefined) return 'ERR UNKNOWN-UPS'
    if (this.#username === undefined) return 'ERR USERNAME-REQUIRED'
    return this.#password === undefined ? 'ERR PASSWORD-REQUIRED' : ask(ups)
  }

  #logIn([name]: readonly string[]): string {
    if (this.#login !== undefined) return 'ERR ALREADY-LOGGED-IN'
    return this.#onUps(name, (ups) => {
      if (!this.#isAuthenticated()) return DENIED
      this.#login = ups.name
      const held = this.#site.logins.get(ups.name) ?? new Set()
      this.#site.logins.set(ups.name, held.add(this))
      return 'OK'
    })
  }

  #forceShutdown({ name }: Ups): string {
    if (!this.#isAuthenticated()) return DENIED
    act(this.#site.world, { kind: 'ups-fsd', ups: name })
    this.#site.changed()
    return 'OK FSD-SET'
  }

  #command({ name }: Ups, command: string | undefined): string {
    if (command === undefined) return INVALID_ARGUMENT
    if (!this.#isAuthenticated()) return DENIED
    if (!isCommand(command)) return 'ERR CMD-NOT-SUPPORTED'
    const done = act(this.#site.world, { kind: 'ups-command', ups: name, command })
    this.#site.changed()
    if (!done.ok) return 'ERR INSTCMD-FAILED'
    if (!this.#isTracking) return 'OK'
    this.#tracked += 1
    return `OK TRACKING lab-${this.#tracked}`
  }

  #set([what, value]: readonly string[]): string {
    if (what?.toUpperCase() !== 'TRACKING') return 'ERR READONLY'
    if (value !== 'ON' && value !== 'OFF') return INVALID_ARGUMENT
    this.#isTracking = value === 'ON'
    return 'OK'
  }

  #get([what = '', name, variable]: readonly string[]): string {
    if (what === 'TRACKING') return name === undefined ? (this.#isTracking ? 'ON' : 'OFF') : 'SUCCESS'
    const ups = this.#ups(name)
    if (name === undefined) return INVALID_ARGUMENT
    if (ups === undefined) return 'ERR UNKNOWN-UPS'
    if (what === 'NUMLOGINS') return `NUMLOGINS ${name} ${this.#site.logins.get(name)?.size ?? 0}`
    if (what === 'UPSDESC') return `UPSDESC ${name} ${quote('The UPS of the lab')}`
    const trouble = driverErrorOf(ups)
    if (trouble !== undefined) return trouble
    const value = variablesOf(this.#site.world, ups)[variable ?? '']
    if (what === 'VAR') return value === undefined ? 'ERR VAR-NOT-SUPPORTED' : `VAR ${name} ${variable} ${quote(value)}`
    if (what === 'TYPE') return value === undefined ? 'ERR VAR-NOT-SUPPORTED' : `TYPE ${name} ${variable} NUMBER`
    return INVALID_ARGUMENT
  }

  #list([what = '', name]: readonly string[]): readonly string[] {
    const { world, logins } = this.#site
    if (what === 'UPS') {
      return listResponse(
        'UPS',
        world.upses.map((ups) => `UPS ${ups.name} ${quote('The UPS of the lab')}`),
      )
    }
    const ups = this.#ups(name)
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
    const rows = Object.entries(variablesOf(world, ups)).map(([key, value]) => `VAR ${name} ${key} ${quote(value)}`)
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

function isCommand(word: string): word is UpsCommand {
  return (UPS_COMMANDS as readonly string[]).includes(word)
}
