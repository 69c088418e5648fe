import type { ServerStorage } from './types.ts'

/** Identifies the storages on a Backup Server: by its host, its pinned fingerprint, or their configured names. */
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
