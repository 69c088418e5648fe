import { SystemClock } from '../app/system-clock.ts'
import { toPolicy } from '../config/policy.ts'
import { finishState } from '../core/migration/finish.ts'
import { toExportedSnapshot } from '../core/plan/snapshot.ts'
import { initialState } from '../core/state/initial.ts'
import type { Cli } from './cli.ts'
import type { Client, CliFailure, Reply } from './client.ts'
import { loadCliConfiguration } from './configuration.ts'
import { readStoppedWatchdog } from './stored-state.ts'

/** Exports the state with which a stopped watchdog would start: its stored rows, and the policy of its configuration. */
export function exportStoredState(cli: Cli, client: Client, requestFailure: CliFailure): Reply<object> {
  const stored = readStoppedWatchdog(client, requestFailure, (state) => state.load())
  if (!stored.ok) return stored
  const loaded = loadCliConfiguration(cli)
  if (!loaded.ok) {
    const sentence = `The watchdog is not running, so the export needs its configuration.\n${loaded.sentence}`
    return { ...loaded, sentence }
  }
  cli.terminal.err('The watchdog is not running, so the export has its stored state, but no probe results or readings.')
  const now = new SystemClock().now()
  const policy = toPolicy(loaded.configuration)
  const state = initialState(finishState(stored.snapshot, policy.hosts), policy, now)
  return { ok: true, value: toExportedSnapshot(state, now) }
}
