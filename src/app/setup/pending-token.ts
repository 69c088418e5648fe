import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import type { Configuration } from '../../config/configuration.ts'
import type { Revealable } from '../../config/secret.ts'
import { parseJson } from '../../core/json.ts'
import type { Installation } from './installation.ts'

/**
 * The file that holds a new API token until the token is saved in the configuration. Proxmox shows a token's secret
 * only once, so an interrupted `setup` would otherwise lose it.
 */
const FILE_NAME = 'unfinished-setup.json'

const schema = z.object({
  id: z.string(),
  secret: z.string(),
  cluster: z.string(),
  /**
   * The certificate fingerprint of the node that `setup` was connected to. The next run of `setup` checks the server
   * against this fingerprint, so that the token is never sent to a different server.
   */
  fingerprint: z.string(),
})

export type PendingToken = z.output<typeof schema>

export function readPendingToken({ secretsDirectory }: Installation): PendingToken | undefined {
  try {
    return schema.safeParse(parseJson(readFileSync(join(secretsDirectory, FILE_NAME), 'utf8'))).data
  } catch {
    return undefined
  }
}

export function savePendingToken(installation: Installation, token: PendingToken): void {
  installation.ensureSecretsDirectory()
  writeFileSync(join(installation.secretsDirectory, FILE_NAME), JSON.stringify(token), { mode: 0o600, flush: true })
}

/** Removes the pending token file once the written configuration uses the token. */
export function removePendingToken(installation: Installation, { proxmox }: Configuration): void {
  const pending = readPendingToken(installation)
  if (
    !proxmox.some(
      ({ auth }) => auth.kind === 'token' && auth.id === pending?.id && matchesPendingToken(auth.secret, pending),
    )
  )
    return
  rmSync(join(installation.secretsDirectory, FILE_NAME), { force: true })
}

function matchesPendingToken(secret: Revealable, pending: PendingToken): boolean {
  try {
    return secret.reveal() === pending.secret
  } catch {
    return false
  }
}
