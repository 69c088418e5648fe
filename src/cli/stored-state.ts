import { join } from 'node:path'
import { SOCKET_NAME } from '../api/socket-name.ts'
import { parseStateSnapshot } from '../api/state-snapshot.ts'
import { EMPTY_SNAPSHOT } from '../core/state/initial.ts'
import type { Snapshot } from '../core/state/types.ts'
import { openOffline } from '../store/offline.ts'
import { Client } from './client.ts'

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
