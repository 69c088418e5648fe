import { parseJournalLine } from '../reboots/journal-line.ts'
import { type LiveJournalWarnings, scanLiveJournal } from '../reboots/live.ts'

/**
 * The state of a node's watchdog according to its journal since boot. A field is `unknown` if the journal does not show
 * its value.
 */
export type WatchdogMuxJournalState = {
  readonly mux: 'running' | 'ended' | 'unknown'
  /** The driver name. `Software Watchdog` is softdog, and any other name is a hardware watchdog. */
  readonly driver?: string
  readonly lrm: 'active' | 'closed' | 'unknown'
  readonly crm: 'active' | 'closed' | 'unknown'
  /**
   * The PIDs of the clients that connected to watchdog-mux, newest last. The list may include clients that have since
   * disconnected, because watchdog-mux does not log disconnects.
   */
  readonly clients: readonly number[]
  readonly softdog?: { readonly marginSeconds?: number; readonly nowayout?: boolean; readonly noboot?: boolean }
  readonly fence?: NonNullable<LiveJournalWarnings['fence']>
}

/**
 * Derives the watchdog state from the journal of one boot. `lines` must be in chronological order, but may have gaps.
 */
export function parseWatchdogMuxJournal(node: string, lines: readonly string[]): WatchdogMuxJournalState {
  let mux: WatchdogMuxJournalState['mux'] = 'unknown'
  let driver: string | undefined
  let softdog: WatchdogMuxJournalState['softdog']
  let clients: number[] = []
  const ha = { 'pve-ha-lrm': 'unknown', 'pve-ha-crm': 'unknown' } as Record<string, WatchdogMuxJournalState['lrm']>
  for (const text of lines) {
    const line = parseJournalLine(text)
    if (line === undefined) continue
    const { identifier, message } = line
    if (identifier === 'watchdog-mux') {
      const driverName = /^Watchdog driver '(.*)', version/.exec(message)?.[1]
      const client = /^added new client \(PID (\d+)\) to watch/.exec(message)?.[1]
      if (driverName !== undefined) {
        mux = 'running'
        driver = driverName
        clients = []
      }
      if (client !== undefined) clients.push(Number(client))
      if (/^(?:clean exit|exit watchdog-mux with active connections)$/.test(message)) mux = 'ended'
    }
    if (Object.hasOwn(ha, identifier)) {
      if (message === 'watchdog active') ha[identifier] = 'active'
      if (/^watchdog closed/.test(message)) ha[identifier] = 'closed'
    }
    // Any program can log with the identifier `kernel`, so accept only lines without a PID, which come from the real
    // kernel.
    if (identifier === 'kernel' && line.pid === undefined) softdog = parseSoftdogOptions(message) ?? softdog
  }
  const { fence } = scanLiveJournal(node, lines)
  return {
    mux,
    lrm: ha['pve-ha-lrm'] ?? 'unknown',
    crm: ha['pve-ha-crm'] ?? 'unknown',
    clients,
    driver,
    softdog,
    fence,
  }
}

/** Parses `softdog: initialized. soft_noboot=0 soft_margin=60 sec soft_panic=0 (nowayout=0)`. */
function parseSoftdogOptions(message: string): WatchdogMuxJournalState['softdog'] {
  const options = /^softdog: initialized\. (.*)$/.exec(message)?.[1]
  if (options === undefined) return undefined
  const readOption = (name: string) => new RegExp(`\\b${name}=(\\d+)`).exec(options)?.[1]
  const margin = readOption('soft_margin')
  const nowayout = readOption('nowayout')
  const noboot = readOption('soft_noboot')
  return {
    ...(margin === undefined ? {} : { marginSeconds: Number(margin) }),
    ...(nowayout === undefined ? {} : { nowayout: nowayout !== '0' }),
    ...(noboot === undefined ? {} : { noboot: noboot !== '0' }),
  }
}
