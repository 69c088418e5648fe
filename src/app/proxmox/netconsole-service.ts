import { type NetconsoleSink, openNetconsole } from '../../clients/netconsole/sink.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Clock } from '../../ports/clock.ts'
import type { JournalTailStore } from '../../ports/journal-tails.ts'

export type NetconsoleServiceDeps = {
  readonly clock: Clock
  readonly journalTails: JournalTailStore
  readonly log: (level: 'info' | 'warn' | 'error', sentence: string) => void
}

/**
 * Receives kernel messages from the hosts if netconsole is configured. If the port is in use, a warning is logged and
 * the watchdog runs without kernel messages.
 */
export class NetconsoleService {
  readonly #deps: NetconsoleServiceDeps
  #sink: NetconsoleSink | undefined
  #settingsKey = ''

  constructor(deps: NetconsoleServiceDeps) {
    this.#deps = deps
  }

  async configure({ netconsole, hosts }: Configuration): Promise<void> {
    const hostAddresses = hosts.map(({ name, address }) => ({ name, address }))
    const settingsKey = netconsole === undefined ? '' : JSON.stringify({ ...netconsole, hosts: hostAddresses })
    if (settingsKey === this.#settingsKey) return
    await this.close()
    if (netconsole === undefined) return
    const { clock, journalTails, log } = this.#deps
    const opened = await openNetconsole(
      { ...netconsole, hosts: hostAddresses },
      {
        wallMs: () => clock.now().wallMs,
        onLine: (host, line) => journalTails.addKernelLine(host, line),
        onFailure: (sentence) => log('warn', sentence),
      },
    )
    if (!opened.ok) return log('warn', opened.sentence)
    this.#sink = opened.sink
    this.#settingsKey = settingsKey
  }

  async close(): Promise<void> {
    const sink = this.#sink
    this.#sink = undefined
    this.#settingsKey = ''
    await sink?.close()
  }
}
