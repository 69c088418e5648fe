import type { Configuration } from '../config/configuration.ts'
import { toRecordKey } from '../core/alert-catalog/names.ts'
import type { Labels } from '../core/alert-catalog/types.ts'
import { describeProvider, getDependencies, listServices } from '../core/dependencies/queries.ts'
import { formatList } from '../core/format.ts'
import { isDnsFailureCovered } from '../core/guests/applications/name-servers.ts'
import { type ApplicationReport, DOWN_AFTER_MS } from '../core/state/features/applications.ts'
import type { Provider } from '../core/state/features/dependencies.ts'
import type { Input, State } from '../core/state/types.ts'
import { DAY_MS } from '../core/time.ts'
import { AddressBook, installAddressBook } from '../io/dns/address-book.ts'
import { isSilent, systemDns } from '../io/dns/system.ts'
import type { Clock } from '../ports/clock.ts'
import { AddressFile } from '../store/addresses.ts'
import { listChannelHosts, listConfiguredNames, listSiteHosts } from './configuration/host-names.ts'

type NameServiceDeps = {
  readonly clock: Clock
  readonly stateDirectory: string
  readonly configuration: () => Configuration
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  /** Returns the applications of a provider, if it is a guest whose failure would be reported. */
  readonly describeApplications: (provider: Provider) => ApplicationReport | undefined
}

type NameServer = { readonly address: string; readonly provider?: Provider }
type Failure = { readonly cause: string; readonly labels?: Labels }

const REFRESH_INTERVAL_MS = 60_000
/** How long after a refresh its lookups are judged, and how soon it is repeated if they went badly. */
const CHECK_AFTER_MS = 10_000
const FORGET_UNUSED_AFTER_MS = 30 * DAY_MS

/** Keeps the addresses of all configured names fresh and stored, and reports when names cannot be resolved. */
export class NameService {
  readonly #deps: NameServiceDeps
  readonly #file: AddressFile
  readonly #book: AddressBook
  /** Makes connections stop using this service's addresses. */
  readonly uninstall: () => void
  #failingSinceMs: number | undefined
  /** The last sentence that was dispatched. It is undefined after a start, when an earlier alert may still be firing. */
  #reported: string | undefined

  /** The stored addresses are usable at once, because an outlet may have to be turned on before anything else starts. */
  constructor(deps: NameServiceDeps) {
    const { clock, configuration } = deps
    this.#deps = deps
    this.#file = new AddressFile(deps.stateDirectory)
    this.#forgetUnusedNames()
    this.#book = new AddressBook({
      clock,
      stored: this.#file.entries,
      save: (name, value) => this.#file.set(name, value),
      fallbackServers: () => configuration().fallbackNameServers ?? [],
      // A public service may move at any time, but a command or a password for the site must not go to a stranger.
      mayUseOffered: (name) => !listSiteHosts(configuration()).includes(name),
    })
    this.uninstall = installAddressBook(this.#book)
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, configuration } = this.#deps
    while (!signal.aborted) {
      const names = listConfiguredNames(configuration())
      for (const name of names) void this.#book.resolve(name, true)
      await clock.sleep(CHECK_AFTER_MS, signal)
      this.#file.flush()
      const isHealthy = signal.aborted || (await this.#check(names, signal))
      if (isHealthy) await clock.sleep(REFRESH_INTERVAL_MS - CHECK_AFTER_MS, signal)
    }
  }

  /** Resolves the names of a new configuration without waiting for the next refresh. */
  refreshNow(): void {
    for (const name of listConfiguredNames(this.#deps.configuration())) void this.#book.refresh(name)
  }

  /** Reports whether a channel cannot be tried at all, because the resolver fails and no address is remembered. */
  readonly lacksAddress = (channel: string): boolean => {
    const configured = this.#deps.configuration().alerting.channels.filter(({ name }) => name === channel)
    return configured.flatMap(listChannelHosts).some((name) => {
      const { isFailing, hasAddress } = this.#book.inspect(name)
      return isFailing && !hasAddress
    })
  }

  /** An unused name is kept for a while, because its secret may only be unreadable at the moment. */
  #forgetUnusedNames(): void {
    const { clock, configuration } = this.#deps
    const configured = new Set(listConfiguredNames(configuration()))
    for (const [name, { atMs }] of this.#file.entries) {
      if (!configured.has(name) && clock.now().wallMs - atMs > FORGET_UNUSED_AFTER_MS) this.#file.set(name, undefined)
    }
    this.#file.flush()
  }

  /** Raises or clears the alert. Returns true if nothing is wrong. */
  async #check(names: readonly string[], signal: AbortSignal): Promise<boolean> {
    const results = names.map((name) => this.#book.inspect(name))
    const failed = results.filter(({ isFailing }) => isFailing).length
    // Lookups are slow but succeed if only the first of several name servers is down.
    const silent = failed > 0 || results.some(({ isSlow }) => isSlow) ? await this.#findSilentServers() : []
    if (signal.aborted) return true
    const channels = this.#deps.configuration().alerting.channels.map(({ name }) => name)
    const blocked = failed > 0 ? channels.filter(this.lacksAddress) : []
    // The ring of an application cannot reach a channel without an address, so that is always reported here.
    const reported = blocked.length > 0 ? silent : silent.filter((server) => !this.#isLeftToApplication(server))
    const isForwarding = failed > 0 && silent.length === 0
    const failure = isForwarding ? this.#describeUnresolved(failed === names.length) : describeSilence(reported)
    const nowMs = this.#deps.clock.now().monoMs
    this.#failingSinceMs = failure && (this.#failingSinceMs ?? nowMs)
    if (failure === undefined) this.#report(false, 'Names are being resolved again.')
    else if (blocked.length > 0) {
      const effect = `Messages for ${formatList(blocked)} are queued, because no address is known to send them to.`
      this.#report(true, `${failure.cause} ${effect}`, { severity: 'critical', ...failure.labels })
    } else if (nowMs - (this.#failingSinceMs ?? nowMs) >= DOWN_AFTER_MS)
      this.#report(true, `${failure.cause} The watchdog uses the addresses that it remembers.`, failure.labels)
    return failed === 0 && silent.length === 0
  }

  #describeUnresolved(haveAllFailed: boolean): Failure {
    const [only, ...others] = listServices(getDependencies(this.#deps.state()), 'name-server')
    const provider = others.length === 0 ? only?.providers[0] : undefined
    const server = only && provider ? describeServer({ address: only.name, provider }) : 'The name server'
    return {
      cause: `${server} responds, but cannot resolve ${haveAllFailed ? 'any' : 'some'} of the configured names. Check the servers that it forwards to.`,
    }
  }

  /** An alert that has fired goes on, because its end would say that the server works. */
  #isLeftToApplication({ provider }: NameServer): boolean {
    if (this.#deps.state().alerts[toRecordKey('WatchdogDnsFailing')]?.state === 'firing') return false
    const report = provider && this.#deps.describeApplications(provider)
    return report !== undefined && isDnsFailureCovered(report)
  }

  /** The dependency map also has the servers behind systemd-resolved, whose stub keeps responding without them. */
  async #findSilentServers(): Promise<readonly NameServer[]> {
    const known = listServices(getDependencies(this.#deps.state()), 'name-server')
    const servers = [...new Set([...systemDns.servers(), ...known.flatMap(({ addresses }) => addresses)])]
    const silence = await Promise.all(servers.map(isSilent))
    return servers
      .filter((_, index) => silence[index])
      .map((address) => ({
        address,
        provider: known.find(({ addresses }) => addresses.includes(address))?.providers[0],
      }))
  }

  #report(holds: boolean, sentence: string, labels?: Labels): void {
    if (sentence === this.#reported) return
    this.#reported = sentence
    this.#deps.dispatch({ kind: 'observed', name: 'WatchdogDnsFailing', subject: '', holds, sentence, labels })
  }
}

function describeServer({ address, provider }: NameServer): string {
  return `The name server ${address}${provider ? `, which is ${describeProvider(provider)},` : ''}`
}

function describeSilence(servers: readonly NameServer[]): Failure | undefined {
  const [first] = servers
  if (first === undefined) return undefined
  // These labels make the alert part of the problem of the guest's node, if that is down.
  const { cluster, guest } = first.provider ?? {}
  return {
    cause: servers.map((server) => `${describeServer(server)} is not responding.`).join(' '),
    labels: { server: first.address, ...(cluster && guest && { cluster, guest: guest.id, name: guest.name }) },
  }
}
