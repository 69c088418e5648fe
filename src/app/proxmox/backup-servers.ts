import type { Configuration } from '../../config/configuration.ts'
import type { BackupServerIdentity } from '../../core/cluster/server-storages.ts'
import type { BackupServer } from '../../ports/check-source.ts'

/**
 * Keeps the Backup Server clients across reloads, so that the data read from a server is retained if its settings have
 * not changed.
 */
export class BackupServerClients {
  #clients = new Map<string, BackupServer>()

  async configure({ pbs }: Configuration): Promise<readonly BackupServer[]> {
    const previousClients = this.#clients
    this.#clients = new Map()
    for (const settings of pbs) {
      const { createBackupServerClient } = await import('../../clients/pbs/backup-server.ts')
      const key = JSON.stringify(settings)
      this.#clients.set(key, previousClients.get(key) ?? createBackupServerClient(settings))
    }
    return [...this.#clients.values()]
  }

  listIntermittentServers(): readonly BackupServerIdentity[] {
    return [...this.#clients.values()].flatMap(({ mayBeOff, identity }) => (mayBeOff && identity) || [])
  }
}
