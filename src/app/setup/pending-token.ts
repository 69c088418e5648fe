import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { parseJson } from '../../core/json.ts'
import type { Installation } from './installation.ts'

/**
 * Proxmox shows a token's secret only once. It is kept in this file until a configuration refers to it, so that a run
 * that was interrupted does not have to replace the token.
 */
const FILE_NAME = 'unfinished-setup.json'

const schema = z.object({
  id: z.string(),
  secret: z.string(),
  cluster: z.string(),
  /** The fingerprint of the node on which the token was used. The token is not sent to a server that may be another. */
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

export function keepPendingToken(installation: Installation, token: PendingToken): void {
  installation.ensureSecretsDirectory()
  writeFileSync(join(installation.secretsDirectory, FILE_NAME), JSON.stringify(token), { mode: 0o600, flush: true })
}

export function forgetPendingToken({ secretsDirectory }: Installation): void {
  rmSync(join(secretsDirectory, FILE_NAME), { force: true })
}
