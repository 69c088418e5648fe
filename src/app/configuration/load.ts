import { existsSync } from 'node:fs'
import { definedVariableNames, type Environment } from '../../config/environment/variables.ts'
import { type LoadResult, parseConfiguration as load } from '../../config/load.ts'
import { DEFAULT_CONFIG_FILES, locateConfigFile } from '../../config/locate.ts'
import { REGISTRIES } from '../registry.ts'
import { readConfigurationFile } from './read-file.ts'
import { addServiceEnvironment } from './systemd-service.ts'

export type LoadOptions = {
  /** The value of `--config`. It defaults to PROXMOX_WATCHDOG_CONFIG, then to the first standard path that exists. */
  readonly file?: string
  /** If set, this text is parsed instead of reading the file, and `file` is used only as a display name. */
  readonly text?: string
  readonly env: Environment
}

/** Loads the configuration from the file and the environment, and reports all problems at once. */
export function loadConfiguration({ file, text, env }: LoadOptions): LoadResult {
  if (text !== undefined) return load({ file, text, env }, REGISTRIES)
  const located = locateConfigFile(file, env, existsSync)
  if (located.kind === 'none') {
    if (definedVariableNames(env).length > 0) return load({ env }, REGISTRIES)
    const message = `no configuration found: neither ${DEFAULT_CONFIG_FILES.join(' nor ')} exists; run \`proxmox-watchdog setup\` to create one, or pass its path with --config`
    return { ok: false, problems: [{ path: '', message }] }
  }
  addServiceEnvironment(located.file, env)
  const result = readConfigurationFile(located.file)
  if (result.ok) return load({ file: located.file, text: result.text, env }, REGISTRIES)
  const originSuffix =
    located.kind === 'named' && located.source !== '--config' ? ` specified by ${located.source}` : ''
  const message = `the configuration${originSuffix} cannot be read: ${result.sentence}`
  return { ok: false, problems: [{ file: located.file, path: '', message }] }
}
