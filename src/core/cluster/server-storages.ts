import type { BackupServerStorage } from './types.ts'

/**
 * The settings used to find which Proxmox VE storages belong to a Backup Server. If `storages` is set, storages are
 * matched by name. Otherwise they are matched by the server's host name or pinned fingerprint.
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
