import { isUtf8 } from 'node:buffer'
import { accessSync, constants, readFileSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { SERVICE_FILE } from '../../config/locate.ts'
import { decodeText } from '../../config/saved-text.ts'

/** The rest of what deploy/systemd/proxmox-watchdog.service names. */
const SERVICE_USER = 'proxmox-watchdog'
const SERVICE_ENVIRONMENT = '/etc/proxmox-watchdog/environment'

/**
 * Whoever asks about the file of the service is to see what the service sees: variables of its environment file are added
 * to `env` where this user may read them. What is set already counts.
 */
export function addServiceEnvironment(file: string, env: NodeJS.ProcessEnv): void {
  if (resolve(file) !== SERVICE_FILE) return
  let text: string
  try {
    text = decodeText(readFileSync(SERVICE_ENVIRONMENT))
  } catch {
    return
  }
  for (const [name, value] of readEnvironmentFile(text)) env[name] ??= value
}

/** What systemd passes over in the environment file of the service, though it looks right to people. */
export function environmentTrouble(): { readonly file: string; readonly words: string } | undefined {
  try {
    const words = passedOver(readFileSync(SERVICE_ENVIRONMENT))
    return words === undefined ? undefined : { file: SERVICE_ENVIRONMENT, words }
  } catch {
    return undefined
  }
}

/** By systemd's src/basic/env-file.c: one zero, or one letter that is not UTF-8, and it takes nothing of the file. */
export function passedOver(bytes: Uint8Array): string | undefined {
  if (bytes.includes(0)) return 'all of it, since it is in UTF-16'
  if (!isUtf8(bytes)) {
    const lines = Buffer.from(bytes)
      .toString('latin1')
      .split(/\r\n?|\n/)
    const odd = lines.findIndex((line) => /^\s*[^#;\s]/.test(line) && !isUtf8(Buffer.from(line, 'latin1')))
    if (odd >= 0) return `all of it, since line ${odd + 1} contains a character that is not UTF-8`
  }
  const isMarked = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf
  return isMarked && /^\s*\w+\s*=/.test(decodeText(bytes))
    ? 'its first line, since it starts with a byte order mark'
    : undefined
}

/** Assignments as systemd's EnvironmentFile= has them, one a line: nothing is expanded, and `#` in a value is a part of it. */
export function readEnvironmentFile(text: string): [name: string, value: string][] {
  return text.split(/[\r\n]+/).flatMap((line): [string, string][] => {
    const [, name, value = ''] = /^\s*([A-Za-z_]\w*)\s*=\s*(.*?)\s*$/.exec(line) ?? []
    if (name === undefined) return []
    if (/^'[^']*'$/.test(value)) return [[name, value.slice(1, -1)]]
    if (/^".*"$/.test(value)) return [[name, value.slice(1, -1).replaceAll(/\\(["\\$`])/g, '$1')]]
    return [[name, value.replaceAll(/\\(.)/g, '$1')]]
  })
}

/** Whether the user of the service may read a file; undefined where there is no such user, or we cannot look. */
export function serviceMayRead(file: string): boolean | undefined {
  const user = serviceUser()
  if (user === undefined) return undefined
  const may = (path: string, bit: number) => {
    const { mode, uid, gid } = statSync(path)
    return (mode & (uid === user.uid ? bit << 6 : user.gids.includes(gid) ? bit << 3 : bit)) !== 0
  }
  try {
    const path = resolve(file)
    accessSync(path, constants.R_OK)
    for (let folder = dirname(path); folder !== dirname(folder); folder = dirname(folder)) {
      if (!may(folder, constants.X_OK)) return false
    }
    return may(path, constants.R_OK)
  } catch {
    return undefined
  }
}

function serviceUser(): { readonly uid: number; readonly gids: readonly number[] } | undefined {
  try {
    const lines = (file: string) => readFileSync(file, 'utf8').split('\n')
    const found = lines('/etc/passwd').find((line) => line.startsWith(`${SERVICE_USER}:`))
    if (found === undefined) return undefined
    const [, , uid, gid] = found.split(':')
    const groups = lines('/etc/group').map((line) => line.split(':'))
    const more = groups.filter(([, , , members]) => members?.split(',').includes(SERVICE_USER))
    return { uid: Number(uid), gids: [Number(gid), ...more.map(([, , id]) => Number(id))] }
  } catch {
    return undefined
  }
}
