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
const FILE_NAMES = { proxmox: 'unfinished-setup.json', pbs: 'unfinished-setup-pbs.json' }

type Section = keyof typeof FILE_NAMES

const schema = z.object({
  id: z.string(),
  secret: z.string(),
  cluster: z.string(),
  /**
   * The certificate fingerprint of the node that `setup` was connected to. The next run of `setup` checks the server
   * against this fingerprint, so that the token is never sent to a different server.
   */
  fingerprint: z.string(),
  /** The token that had the requested name, and that the owner wanted to replace. */
  displacedId: z.string().optional(),
})

export type PendingToken = z.output<typeof schema>

export function readPendingToken(
  { secretsDirectory }: Installation,
  section: Section = 'proxmox',
): PendingToken | undefined {
  try {
    return schema.safeParse(parseJson(readFileSync(join(secretsDirectory, FILE_NAMES[section]), 'utf8'))).data
  } catch {
    return undefined
  }
}

export function savePendingToken(installation: Installation, token: PendingToken, section: Section = 'proxmox'): void {
  installation.ensureSecretsDirectory()
  writeFileSync(join(installation.secretsDirectory, FILE_NAMES[section]), JSON.stringify(token), {
    mode: 0o600,
    flush: true,
  })
}

/** Removes the pending token file once the written configuration uses the token. */
export function removePendingToken(installation: Installation, { proxmox, pbs }: Configuration): void {
  const tokens = [
    ...proxmox.flatMap(({ auth }) => (auth.kind === 'token' ? auth : [])),
    ...pbs.map(({ token }) => token),
  ]
  for (const section of ['proxmox', 'pbs'] as const) {
    const pending = readPendingToken(installation, section)
    if (tokens.some(({ id, secret }) => id === pending?.id && matchesPendingToken(secret, pending)))
      rmSync(join(installation.secretsDirectory, FILE_NAMES[section]), { force: true })
  }
}

function matchesPendingToken(secret: Revealable, pending: PendingToken): boolean {
  try {
    return secret.reveal() === pending.secret
  } catch {
    return false
  }
}
