import { dirname, join, resolve } from 'node:path'
import { SOCKET_NAME } from '../api/socket-name.ts'
import type { Failure, Result } from '../core/result.ts'
import type { Cli } from './cli.ts'
import type { Exit } from './exit-codes.ts'

export type StateDirectory = Result<{ directory: string }, Failure<{ exit: Exit }>>

/**
 * Where the watchdog keeps its state: `--state-directory`, else what the configuration says (`--config`, or the usual
 * file), else STATE_DIRECTORY, else the default; where nothing is there, that of a running lab of this user, if that will
 * do. A usual file that cannot be read is passed over; a named one is not.
 */
export async function stateDirectory(cli: Cli, withLab = true): Promise<StateDirectory> {
  const { stateDirectory: given, config, lab } = cli.globals()
  if (given !== undefined) return { ok: true, directory: resolve(given) }
  if (lab !== undefined && withLab) return ofLab(cli)
  const { existsSync } = await import('node:fs')
  const { locateFile, USUAL_STATE_DIRECTORY } = await import('../config/locate.ts')
  const located = locateFile(config, cli.env, existsSync)
  if (located.how !== 'none') {
    const read = await fromFile(located.file)
    if ('directory' in read && read.directory !== undefined) return { ok: true, directory: read.directory }
    if ('sentence' in read && located.how === 'named') {
      return { ok: false, exit: 'configuration', sentence: read.sentence }
    }
  }
  // systemd may name several, with colons between them; ours is the first.
  const fromSystemd = cli.env.STATE_DIRECTORY?.split(':')[0]
  if (fromSystemd) return { ok: true, directory: resolve(fromSystemd) }
  if (located.how !== 'none' || existsSync(join(USUAL_STATE_DIRECTORY, SOCKET_NAME))) {
    return { ok: true, directory: USUAL_STATE_DIRECTORY }
  }
  if (!withLab) return { ok: true, directory: USUAL_STATE_DIRECTORY }
  const found = await ofLab(cli)
  return found.ok ? found : { ok: true, directory: USUAL_STATE_DIRECTORY }
}

async function ofLab(cli: Cli): Promise<StateDirectory> {
  const { chosenLab } = await import('./chosen-lab.ts')
  const found = await chosenLab(cli, ({ state }) => join(state, SOCKET_NAME))
  return found.ok ? { ok: true, directory: found.paths.state } : found
}

export async function socketPath(cli: Cli, withLab = true): Promise<StateDirectory & { readonly path?: string }> {
  const found = await stateDirectory(cli, withLab)
  return found.ok ? { ...found, path: join(found.directory, SOCKET_NAME) } : found
}

/** Only this one key is read: a file that is wrong elsewhere still tells where the running watchdog is. */
async function fromFile(file: string): Promise<{ directory: string | undefined } | { sentence: string }> {
  const { readFileSync } = await import('node:fs')
  const { decodeText } = await import('../config/saved-text.ts')
  let text: string
  try {
    text = decodeText(readFileSync(file))
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code ?? 'unknown'
    return { sentence: `The configuration ${file} cannot be read (${reason}).` }
  }
  // Reading YAML costs more than all the rest of a short command, and most files do not mention the key.
  if (!text.includes('stateDirectory')) return { directory: undefined }
  const { parseDocument } = await import('yaml')
  const written = parseDocument(text)
  // As the watchdog reads it: what is no YAML, as it looks.
  const { asSeen } = await import('../config/slips/as-seen.ts')
  const value = (written.errors.length === 0 ? written : parseDocument(asSeen(text))).get('stateDirectory')
  return { directory: typeof value === 'string' && value !== '' ? resolve(dirname(file), value) : undefined }
}
