import { type NetconsoleSink, openNetconsole } from '../../clients/netconsole/sink.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Clock } from '../../ports/clock.ts'
import type { JournalTails } from '../../ports/journal-tails.ts'

export type NetconsoleServiceParts = {
  readonly clock: Clock
  readonly tails: JournalTails
  readonly log: (level: 'info' | 'warn' | 'error', sentence: string) => void
}

/**
 * Receives kernel messages from the hosts if netconsole is configured. If the port is in use, it logs a warning and the
 * watchdog runs without them.
 */
export class NetconsoleService {
  readonly #parts: NetconsoleServiceParts
  #sink: NetconsoleSink | undefined
  #settings = ''

  constructor(parts: NetconsoleServiceParts) {
    this.#parts = parts
  }

  async use({ netconsole, hosts }: Configuration): Promise<void> {
    const known = hosts.map(({ name, address }) => ({ name, address }))
    const settings = netconsole === undefined ? '' : JSON.stringify({ ...netconsole, hosts: known })
    if (settings === this.#settings) return
    await this.close()
    if (netconsole === undefined) return
    const { clock, tails, log } = this.#parts
    const opened = await openNetconsole(
      { ...netconsole, hosts: known },
      {
        wallMs: () => clock.now().wallMs,
        onLine: (host, line) => tails.addKernelLine(host, line),
        onFailure: (sentence) => log('warn', sentence),
      },
    )
    if (!opened.ok) return log('warn', opened.sentence)
    this.#sink = opened.sink
    this.#settings = settings
  }

  async close(): Promise<void> {
    const sink = this.#sink
    this.#sink = undefined
    this.#settings = ''
    await sink?.close()
  }
}
