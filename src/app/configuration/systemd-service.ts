import { isUtf8 } from 'node:buffer'
import { accessSync, constants, readFileSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { SERVICE_CONFIG_FILE } from '../../config/locate.ts'
import { decodeText } from '../../config/text-encoding.ts'

/** These values must match deploy/systemd/proxmox-watchdog.service. */
const SERVICE_USER = 'proxmox-watchdog'
const SERVICE_ENVIRONMENT_FILE = '/etc/proxmox-watchdog/environment'

/**
 * Adds the variables from the systemd service's environment file to `env`, so that CLI commands see the same settings
 * as the service. Existing variables take precedence. Does nothing if `file` is not the service's configuration file,
 * or if the environment file is unreadable.
 */
export function addServiceEnvironment(file: string, env: NodeJS.ProcessEnv): void {
  if (resolve(file) !== SERVICE_CONFIG_FILE) return
  let text: string
  try {
    text = decodeText(readFileSync(SERVICE_ENVIRONMENT_FILE))
  } catch {
    return
  }
  for (const [name, value] of parseEnvironmentFile(text)) env[name] ??= value
}

/**
 * Returns the modification time of the service's environment file, or undefined if `file` is not the service's
 * configuration. Changes are detected by modification time, because the service may lack permission to read the
 * contents.
 */
export function getEnvironmentFileMtime(file: string | undefined): number | undefined {
  if (file === undefined || resolve(file) !== SERVICE_CONFIG_FILE) return undefined
  return statSync(SERVICE_ENVIRONMENT_FILE, { throwIfNoEntry: false })?.mtimeMs
}

/** Describes any part of the service's environment file that systemd would silently ignore. */
export function checkEnvironmentFile(): { readonly file: string; readonly message: string } | undefined {
  try {
    const message = describeContentIgnoredBySystemd(readFileSync(SERVICE_ENVIRONMENT_FILE))
    return message === undefined ? undefined : { file: SERVICE_ENVIRONMENT_FILE, message }
  } catch {
    return undefined
  }
}

/**
 * Describes what systemd would ignore in an environment file. According to systemd's src/basic/env-file.c, a single NUL
 * byte or invalid UTF-8 character causes the whole file to be ignored.
 */
export function describeContentIgnoredBySystemd(bytes: Uint8Array): string | undefined {
  if (bytes.includes(0)) return 'the whole file because it is encoded in UTF-16'
  if (!isUtf8(bytes)) {
    const readLines = Buffer.from(bytes)
      .toString('latin1')
      .split(/\r\n?|\n/)
    const invalidLineIndex = readLines.findIndex(
      (line) => /^\s*[^#;\s]/.test(line) && !isUtf8(Buffer.from(line, 'latin1')),
    )
    if (invalidLineIndex >= 0) return `the whole file because line ${invalidLineIndex + 1} is not valid UTF-8`
  }
  const hasBom = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf
  return hasBom && /^\s*\w+\s*=/.test(decodeText(bytes))
    ? 'the first line because it starts with a byte order mark'
    : undefined
}

/**
 * Parses one assignment per line, like systemd's EnvironmentFile=. Nothing is expanded, and `#` is allowed in a value.
 */
export function parseEnvironmentFile(text: string): [name: string, value: string][] {
  return text.split(/[\r\n]+/).flatMap((line): [string, string][] => {
    const [, name, value = ''] = /^\s*([A-Za-z_]\w*)\s*=\s*(.*?)\s*$/.exec(line) ?? []
    if (name === undefined) return []
    if (/^'[^']*'$/.test(value)) return [[name, value.slice(1, -1)]]
    if (/^".*"$/.test(value)) return [[name, value.slice(1, -1).replaceAll(/\\(["\\$`])/g, '$1')]]
    return [[name, value.replaceAll(/\\(.)/g, '$1')]]
  })
}

/**
 * Reports whether the service user can read a file. Returns undefined if that user does not exist or the check fails.
 */
export function serviceUserCanRead(file: string): boolean | undefined {
  const user = lookUpServiceUser()
  if (user === undefined) return undefined
  const hasPermission = (path: string, bit: number) => {
    const { mode, uid, gid } = statSync(path)
    return (mode & (uid === user.uid ? bit << 6 : user.gids.includes(gid) ? bit << 3 : bit)) !== 0
  }
  try {
    const path = resolve(file)
    accessSync(path, constants.R_OK)
    for (let folder = dirname(path); folder !== dirname(folder); folder = dirname(folder)) {
      if (!hasPermission(folder, constants.X_OK)) return false
    }
    return hasPermission(path, constants.R_OK)
  } catch {
    return undefined
  }
}

/**
 * Returns the user ID and group IDs of the service user, primary group first, or undefined if there is no such user.
 */
export function lookUpServiceUser(): { readonly uid: number; readonly gids: readonly number[] } | undefined {
  try {
    const readLines = (file: string) => readFileSync(file, 'utf8').split('\n')
    const found = readLines('/etc/passwd').find((line) => line.startsWith(`${SERVICE_USER}:`))
    if (found === undefined) return undefined
    const [, , uid, gid] = found.split(':')
    const groups = readLines('/etc/group').map((line) => line.split(':'))
    const supplementaryGroups = groups.filter(([, , , members]) => members?.split(',').includes(SERVICE_USER))
    return { uid: Number(uid), gids: [Number(gid), ...supplementaryGroups.map(([, , id]) => Number(id))] }
  } catch {
    return undefined
  }
}
