import { dirname, join } from 'node:path'
import { SOCKET_NAME } from '../api/socket-name.ts'
import { parseStateSnapshot } from '../api/state-snapshot.ts'
import type { Result } from '../core/result.ts'
import { EMPTY_SNAPSHOT } from '../core/state/initial.ts'
import type { Snapshot } from '../core/state/types.ts'
import type { StoreResult } from '../store/failure.ts'
import { type OfflineState, openOffline } from '../store/offline.ts'
import { Client, type CliFailure } from './client.ts'

/**
 * Fetches the stored state from the running watchdog. If that fails, it reads the state file. If that fails too, it
 * returns an empty state.
 */
export async function loadStoredState(directory: string): Promise<Snapshot> {
  const reply = await new Client(join(directory, SOCKET_NAME)).call('export')
  const exported = reply.ok ? parseStateSnapshot(reply.value) : undefined
  if (exported?.ok === true) return exported.snapshot.state
  const opened = openOffline(directory)
  const loaded = opened.ok ? opened.state.load() : undefined
  if (opened.ok) opened.state.close()
  return loaded?.ok === true ? loaded.snapshot : EMPTY_SNAPSHOT
}

/**
 * Reads the state file after a request to the watchdog has failed with `requestFailure`. That failure is returned if
 * the watchdog is running after all, or has never run in this directory.
 */
export function readStoppedWatchdog<T extends object>(
  client: Client,
  requestFailure: CliFailure,
  read: (state: OfflineState) => StoreResult<T>,
): Result<T, CliFailure> {
  if (requestFailure.exit !== 'unavailable') return requestFailure
  const opened = openOffline(dirname(client.path))
  const result = opened.ok ? read(opened.state) : opened
  if (opened.ok) opened.state.close()
  if (result.ok) return result
  if (['missing', 'not-a-directory', 'in-use'].includes(result.code)) return requestFailure
  const exit = result.code === 'permission' ? 'noPermission' : 'state'
  return { ok: false, exit, sentence: `${requestFailure.sentence} ${result.sentence}` }
}
