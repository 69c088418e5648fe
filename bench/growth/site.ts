import { loadConfiguration } from '../../src/app/configuration/load.ts'
import type { Configuration } from '../../src/config/configuration.ts'
import { toPolicy } from '../../src/config/policy.ts'
import type { Evidence } from '../../src/core/evidence/types.ts'
import type { Policy } from '../../src/core/policy.ts'
import { explainHost } from '../../src/core/recovery/explain.ts'
import { decide } from '../../src/core/state/decide.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import type { DeviceLook, Input, State } from '../../src/core/state/types.ts'
import type { At } from '../../src/core/time.ts'
import { Memory } from '../../src/engine/memory.ts'
import type { Journal } from '../../src/ports/journal.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'

const OUTLETS = 24
const CLUSTER = 20
const INTERVAL_MS = 30_000
const WATTS = 80

/**
 * The file of a site: half of its hosts in one cluster, the others in many small ones; each on a strip of 24 outlets, with
 * a BMC of its own to fall back on. Whatever looks at all hosts for each host, device or cluster shows here.
 */
export function textOf(hosts: number): string {
  const indexes = Array.from({ length: hosts }, (_, index) => index)
  const strips = indexes.slice(0, Math.ceil(hosts / OUTLETS))
  return [
    'mode: act',
    'references: [{ name: gateway, address: 192.0.2.254 }]',
    'powerDevices:',
    ...strips.map(
      (strip) => `  - { name: strip${strip}, driver: fence, agent: fence_apc, options: { ip: strip${strip} } }`,
    ),
    ...indexes.map(
      (host) => `  - { name: bmc${host}, driver: fence, agent: fence_ipmilan, options: { ip: bmc${host} } }`,
    ),
    'hosts:',
    ...indexes.map((host) => {
      const cluster = host % 2 === 0 ? 'main' : `small${Math.floor(host / 2 / CLUSTER)}`
      const power = `[{ device: strip${Math.floor(host / OUTLETS)}, outlet: ${host % OUTLETS} }]`
      return `  - { name: host${host}, address: 10.${host >> 16}.${(host >> 8) & 255}.${host & 255}, cluster: ${cluster}, power: ${power}, fallback: [{ device: bmc${host} }] }`
    }),
    '',
  ].join('\n')
}

export function configurationOf(text: string): Configuration {
  const loaded = loadConfiguration({ text, env: {} })
  if (!loaded.ok)
    throw new Error(
      loaded.problems
        .slice(0, 3)
        .map(({ message }) => message)
        .join('; '),
    )
  return loaded.configuration
}

const NO_DISK: Journal = { load: () => EMPTY_SNAPSHOT, commit: () => ({ ok: true }), close: () => {} }

const atMs = (monoMs: number): At => ({ wallMs: 1_700_000_000_000 + monoMs, bootId: 'boot', monoMs })

/** The site in the core: it is fed rounds and device checks, and keeps what it decides. */
export class LargeSite {
  #memory: Memory
  #nowMs: number
  #round: number

  private constructor(state: State, nowMs: number, round: number) {
    this.#memory = new Memory(NO_DISK, state)
    this.#nowMs = nowMs
    this.#round = round
  }

  static of(configuration: Configuration): LargeSite {
    return new LargeSite(initialState(EMPTY_SNAPSHOT, toPolicy(configuration), atMs(0)), 0, 0)
  }

  get policy(): Policy {
    return this.state.policy
  }

  get state(): State {
    return this.#memory.state
  }

  now(): At {
    return atMs(this.#nowMs)
  }

  /** One that goes its own way from here. */
  copy(): LargeSite {
    return new LargeSite(this.state, this.#nowMs, this.#round)
  }

  /** What is decided from now on is written there. */
  writeTo(journal: Journal): void {
    this.#memory = new Memory(journal, this.state)
  }

  take(input: Input): void {
    this.#memory.take(decide(this.state, input, this.now()))
  }

  start(): void {
    this.take({ kind: 'started', breadcrumbs: [] })
  }

  /** As all devices answer in the first minute: together, since decisions are not quick here. */
  lookAtDevices(): void {
    const looks = this.policy.devices.map(({ name: device, outlets }): DeviceLook => {
      const readings = Object.fromEntries(
        outlets.map(({ outlet }) => [outlet, { state: 'on' as const, watts: WATTS, at: this.now() }]),
      )
      return { kind: 'device-read', device, identity: { deviceId: device, model: 'M' }, readings, areAll: true }
    })
    this.take({ kind: 'devices-looked-at', looks })
  }

  round(says: 'life' | 'silence'): void {
    this.#nowMs += INTERVAL_MS
    this.#round += 1
    this.take({ kind: 'round', round: this.#round, evidence: this.#evidence(says) })
  }

  #evidence(says: 'life' | 'silence'): Evidence[] {
    const at = this.now()
    const answer = (host: string, channel: string, proves: Evidence['proves'], word: 'life' | 'silence'): Evidence => {
      const proved = word === 'life' ? proves : 'none'
      const times = { sentAt: at, receivedAt: at }
      return { host, vantage: 'here', channel, round: this.#round, says: word, proves: proved, ...times, detail: word }
    }
    return [
      ...this.policy.hosts.flatMap(({ name, channels }) =>
        channels.map((channel) => answer(name, channel.name, channel.proves, says)),
      ),
      answer('reference:gateway', 'icmp', 'none', 'life'),
    ]
  }
}

/** The site as the API sees it. */
export class LargeSiteDaemon extends FakeDaemon {
  constructor(site: LargeSite) {
    super(site.state)
    this.clock = site.now()
  }

  override explain(host: string) {
    return explainHost(this.current, host, this.clock)
  }
}
