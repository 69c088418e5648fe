import type { BackupServerStorage } from './types.ts'

/**
 * Identifies which storages belong to a Backup Server, by the server's host name, its pinned fingerprint, or an
 * explicit list of storage names.
 */
export type BackupServerIdentity = {
  readonly host: string
  readonly fingerprint?: string
  readonly storages?: readonly string[]
}

const normalizeFingerprint = (fingerprint = '') => fingerprint.replaceAll(':', '').toLowerCase()

export function isOnBackupServer(
  { storage, server, fingerprint }: BackupServerStorage,
  identity: BackupServerIdentity,
): boolean {
  if (identity.storages !== undefined) return identity.storages.includes(storage)
  const matchesFingerprint =
    fingerprint !== undefined && normalizeFingerprint(fingerprint) === normalizeFingerprint(identity.fingerprint)
  return matchesFingerprint || server.replace(/^\[|\]$/g, '').toLowerCase() === identity.host
}
