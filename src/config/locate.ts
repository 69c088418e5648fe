import { CONFIG_FILE_VARIABLE, definedVariableNames, type Environment, readVariable } from './environment/variables.ts'

/** The default state directory. */
export const DEFAULT_STATE_DIRECTORY = '/var/lib/proxmox-watchdog'

/** The configuration file of the systemd service. */
export const SERVICE_CONFIG_FILE = '/etc/proxmox-watchdog/config.yaml'

export const DEFAULT_CONFIG_FILES = ['./proxmox-watchdog.yaml', SERVICE_CONFIG_FILE] as const

/**
 * The result of looking for the configuration file. `named` means that the user specified the file, and `usual` means
 * that it was found at a default path.
 */
export type LocatedFile =
  | { readonly kind: 'named'; readonly file: string; readonly source: '--config' | typeof CONFIG_FILE_VARIABLE }
  | { readonly kind: 'usual'; readonly file: string }
  | { readonly kind: 'none' }

/** Chooses the file to load: `--config`, then PROXMOX_WATCHDOG_CONFIG, then the first default path that exists. */
export function locateConfigFile(
  flagValue: string | undefined,
  env: Environment,
  fileExists: (file: string) => boolean,
): LocatedFile {
  if (flagValue !== undefined) return { kind: 'named', file: flagValue, source: '--config' }
  const envValue = readVariable(env, CONFIG_FILE_VARIABLE)
  if (envValue !== undefined) return { kind: 'named', file: envValue, source: CONFIG_FILE_VARIABLE }
  const file = DEFAULT_CONFIG_FILES.find(fileExists)
  return file === undefined ? { kind: 'none' } : { kind: 'usual', file }
}

/**
 * Returns the source of the configuration without validating it. The result is `environment` if there is no file but at
 * least one configuration variable is set. The `start` command runs the simulated cluster only if the result is `none`.
 */
export function detectConfigurationSource(
  env: Environment,
  fileExists: (file: string) => boolean,
): 'file' | 'environment' | 'none' {
  if (locateConfigFile(undefined, env, fileExists).kind !== 'none') return 'file'
  return definedVariableNames(env).length > 0 ? 'environment' : 'none'
}
