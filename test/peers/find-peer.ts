import { accessSync, constants, readFileSync } from 'node:fs'
import { join } from 'node:path'

export type Peer = { readonly path: string } | { readonly missing: string }

type PeersFile = { readonly reasons?: Readonly<Record<string, string>> } & Readonly<Record<string, unknown>>

const PEERS_FILE = new URL('../../.cache/peers/peers.json', import.meta.url)

/**
 * Returns the path of a third-party program that tests use, such as `fping` or `ipmi_sim`, or the reason why it is
 * missing. A copy from the test setup (`scripts/peers.ts`) takes precedence over the PATH.
 */
export function peer(name: string): Peer {
  const brought = readPeers()
  const folders = [...(process.env.PATH ?? '').split(':'), '/usr/local/sbin', '/usr/sbin', '/sbin']
  const candidates = [brought?.[name], ...folders.map((folder) => join(folder, name))]
  const path = candidates.find((candidate) => typeof candidate === 'string' && executable(candidate))
  if (typeof path === 'string') return { path }
  const reason = brought?.reasons?.[name]
  if (reason !== undefined) return { missing: reason }
  return { missing: `${name} is not installed, and 'bin/node scripts/peers.ts' has not brought it` }
}

/**
 * Returns the reasons why a test cannot run, for `describe.skipIf`, or undefined if all of the programs are available.
 */
export function missingPeers(...names: readonly string[]): string | undefined {
  const reasons = names.flatMap((name) => {
    const found = peer(name)
    return 'missing' in found ? [found.missing] : []
  })
  return reasons.length === 0 ? undefined : reasons.join('; ')
}

/** Returns the path of the program, or throws. Use it in tests that are skipped if the program is missing. */
export function peerPath(name: string): string {
  const found = peer(name)
  if ('missing' in found) throw new Error(found.missing)
  return found.path
}

function readPeers(): PeersFile | undefined {
  try {
    return JSON.parse(readFileSync(PEERS_FILE, 'utf8'))
  } catch {
    return undefined
  }
}

function executable(path: string): boolean {
  if (!path.startsWith('/')) return false
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}
