import * as manage from '../app/access/manage-accounts.ts'
import { decodeTextStrictly } from '../config/text-encoding.ts'
import { failure } from '../core/result.ts'
import type { Role } from '../ports/access.ts'
import type { AccountKind } from '../ports/account-store.ts'
import type { StoreFailureCode, StoreResult } from '../store/failure.ts'
import { parseDurationOption } from './arguments.ts'
import { type Cli, fail } from './cli.ts'
import { resolveStateDirectory } from './client.ts'
import type { ExitStatus } from './exit-codes.ts'
import { promptSecret } from './prompt.ts'
import { createCanvas } from './text/canvas.ts'
import { renderTable } from './text/table.ts'

export function addUser(cli: Cli, name: string, role: Role): Promise<ExitStatus> {
  return withStateDirectory(cli, async (directory) => {
    const passwordInput = await readNewPassword(directory, name)
    if (!passwordInput.ok) return passwordInput
    const added = await manage.addUser(directory, { name, role, password: passwordInput.password })
    if (added.ok) cli.terminal.out(`The ${role} ${name} can now log in (state directory: ${directory}).`)
    return added
  })
}

export function setPassword(cli: Cli, name: string): Promise<ExitStatus> {
  return withStateDirectory(cli, async (directory) => {
    const passwordInput = await readNewPassword(directory, name)
    if (!passwordInput.ok) return passwordInput
    const changed = await manage.setPassword(directory, name, passwordInput.password)
    if (changed.ok) cli.terminal.out(`Changed the password for ${name} and logged out all of their sessions.`)
    return changed
  })
}

export async function addToken(cli: Cli, name: string, role: Role, expires?: string): Promise<ExitStatus> {
  const duration = expires === undefined ? undefined : await parseDurationOption('--expires', expires)
  if (duration?.ok === false) return fail(cli, duration)
  const expiresMs = duration && Date.now() + duration.ms
  return withStateDirectory(cli, (directory) => {
    const added = manage.addToken(directory, { name, role, expiresMs })
    if (!added.ok) return added
    cli.terminal.err(`Send this ${role} token as "Authorization: Bearer TOKEN". It cannot be shown again.`)
    if (expiresMs !== undefined) cli.terminal.err(`It expires at ${new Date(expiresMs).toISOString()}.`)
    cli.terminal.raw(`${added.token}\n`)
    return added
  })
}

export function removeAccountByName(cli: Cli, kind: AccountKind, name: string): Promise<ExitStatus> {
  return withStateDirectory(cli, (directory) => {
    const removed = manage.removeAccount(directory, kind, name)
    if (removed.ok) cli.terminal.out(`The ${kind} ${name} was removed.`)
    return removed
  })
}

const COLUMNS = [{ title: 'NAME' }, { title: 'ROLE' }, { title: 'CREATED' }]

export function printAccounts(cli: Cli, kind: AccountKind, json: boolean): Promise<ExitStatus> {
  return withStateDirectory(cli, (directory) => {
    const found = manage.listAccounts(directory, kind)
    if (!found.ok) return found
    const accounts = found.value.map(({ name, role, createdMs, expiresMs }) => ({
      name,
      role,
      created: new Date(createdMs).toISOString(),
      expires: expiresMs === undefined ? undefined : new Date(expiresMs).toISOString(),
    }))
    const hasExpiry = accounts.some(({ expires }) => expires !== undefined)
    const columns = hasExpiry ? [...COLUMNS, { title: 'EXPIRES' }] : COLUMNS
    const rows = accounts.map(({ name, role, created, expires }) =>
      [name, role, created.slice(0, 10), formatExpiry(expires)].slice(0, columns.length),
    )
    if (json) cli.terminal.out(JSON.stringify({ [`${kind}s`]: accounts }, null, 2))
    else if (rows.length === 0) cli.terminal.out(`There are no ${kind}s in ${directory}. Add one: ${kind}s add NAME`)
    else cli.terminal.out(renderTable(columns, rows, createCanvas(cli.terminal)).join('\n'))
    return found
  })
}

function formatExpiry(expires: string | undefined): string {
  if (expires === undefined) return 'never'
  return `${expires.slice(0, 10)}${Date.parse(expires) <= Date.now() ? ' (expired)' : ''}`
}

const EXIT_STATUS_BY_FAILURE_CODE: Partial<Record<StoreFailureCode, ExitStatus>> = {
  invalid: 'usage',
  exists: 'no',
  missing: 'no',
}

async function withStateDirectory(
  cli: Cli,
  action: (directory: string) => StoreResult | Promise<StoreResult>,
): Promise<ExitStatus> {
  const found = await resolveStateDirectory(cli)
  if (!found.ok) return fail(cli, found)
  const result = await action(found.directory)
  if (result.ok) return 'ok'
  if (result.code !== 'permission')
    return fail(cli, { ...result, exit: EXIT_STATUS_BY_FAILURE_CODE[result.code] ?? 'state' })
  return fail(cli, {
    exit: 'noPermission',
    sentence: `${result.sentence} Use sudo, or run the command as the watchdog’s user.`,
  })
}

/**
 * Prompts for a password or reads it from standard input. A password passed as an argument would appear in the shell
 * history and in `ps`.
 */
async function readNewPassword(directory: string, name: string): Promise<StoreResult<{ password: string }>> {
  // Check permissions first, so that the user does not type a password twice and then learn that sudo is needed.
  const accessCheck = manage.listAccounts(directory, 'user')
  if (!accessCheck.ok) return accessCheck
  if (process.stdin.isTTY !== true) return readPipedPassword()
  const password = await promptSecret(`New password for ${name}`)
  const confirmation = password === undefined ? undefined : await promptSecret('Repeat the password')
  if (password === undefined || confirmation === undefined) return failure('invalid', 'Nothing was changed.')
  return password === confirmation
    ? { ok: true, password }
    : failure('invalid', 'The passwords do not match. Nothing was changed.')
}

async function readPipedPassword(): Promise<StoreResult<{ password: string }>> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk])
    // Stop reading if the input is too long to be a valid password. A character takes at most 4 bytes.
    if (bytes.length > 4 * manage.MAX_PASSWORD_LENGTH) break
  }
  const decoded = decodeTextStrictly(bytes)
  if (!decoded.ok) return failure('invalid', `Could not read the password: ${decoded.sentence}.`)
  const password = decoded.text.replace(/^\uFEFF|[\r\n]+$/g, '')
  if (password !== '') return { ok: true, password }
  return failure(
    'invalid',
    'Cannot prompt without a terminal: pipe the password in, or use -it with docker or kubectl.',
  )
}
