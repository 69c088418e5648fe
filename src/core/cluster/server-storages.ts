import type { ServerStorage } from './types.ts'

/**
 * Identifies which storages belong to a Backup Server, by the server's host name, its pinned fingerprint, or an
 * explicit list of storage names.
 */
export type ServerIdentity = {
  readonly host: string
  readonly fingerprint?: string
  readonly storages?: readonly string[]
}

const normalFingerprint = (fingerprint = '') => fingerprint.replaceAll(':', '').toLowerCase()

export function isOnServer({ storage, server, fingerprint }: ServerStorage, identity: ServerIdentity): boolean {
  if (identity.storages !== undefined) return identity.storages.includes(storage)
  const isPinned =
    fingerprint !== undefined && normalFingerprint(fingerprint) === normalFingerprint(identity.fingerprint)
  return isPinned || server.replace(/^\[|\]$/g, '').toLowerCase() === identity.host
}
