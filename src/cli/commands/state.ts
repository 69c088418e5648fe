import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

/** A large event history can take minutes to copy. */
const BACKUP_TIMEOUT_MS = 10 * 60_000

export function stateCommand(cli: Cli): Command {
  const state = new Command('state').description('back up or export the watchdog’s state')
  state
    .command('backup')
    .description(
      'save a consistent copy of the running watchdog’s state; the watchdog’s user needs write access to the destination',
    )
    .argument('<file>', 'the file to create')
    .action(async (file: string) => cli.setExitStatus(await backUpState(cli, file)))
  state
    .command('export')
    .description('write the current state as JSON for `plan FILE`; it contains no secrets')
    .argument('[file]', 'the file to create; by default standard output')
    .action(async (file: string | undefined) => cli.setExitStatus(await exportState(cli, file)))
  return state
}

async function backUpState(cli: Cli, file: string): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const { dirname, resolve } = await import('node:path')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('backup', { body: { file: resolve(file) }, timeoutMs: BACKUP_TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply.exit === 'no' ? { ...reply, exit: 'cannotCreate' } : reply)
  cli.terminal.out(`The state was copied to ${reply.value.file}.`)
  cli.terminal.err('To restore it on a new machine you also need the following, which the backup does not include:')
  for (const line of await listFilesNotInBackup(dirname(found.client.path))) cli.terminal.err(`  - ${line}`)
  return 'ok'
}

/**
 * Files in the state directory that a backup does not include. They are still needed to restore the watchdog on a new
 * machine.
 */
const FILES_EXCLUDED_FROM_BACKUP = {
  'accounts.sqlite': 'users and API tokens',
  known_hosts: 'the nodes’ SSH host keys',
}

async function listFilesNotInBackup(directory: string): Promise<string[]> {
  const { readdir } = await import('node:fs/promises')
  const { join } = await import('node:path')
  // If the directory cannot be listed, assume that all of the files exist.
  const existingFiles = await readdir(directory).catch(() => Object.keys(FILES_EXCLUDED_FROM_BACKUP))
  return [
    'the configuration file and the service’s environment variables',
    'the files that the configuration refers to: secrets, SSH keys, certificates and scripts',
    ...Object.entries(FILES_EXCLUDED_FROM_BACKUP)
      .filter(([name]) => existingFiles.includes(name))
      .map(([name, description]) => `${join(directory, name)}: ${description}`),
  ]
}

async function exportState(cli: Cli, file: string | undefined): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const live = await found.client.call('export')
  const reply = live.ok ? live : await (await import('../stored-export.ts')).exportStoredState(cli, found.client, live)
  if (!reply.ok) return fail(cli, reply)
  const text = JSON.stringify(reply.value, null, 2)
  if (file === undefined) {
    cli.terminal.out(text)
    return 'ok'
  }
  const { writeNewFile } = await import('../write-new-file.ts')
  const written = writeNewFile(file, `${text}\n`)
  if (!written.ok) return fail(cli, written)
  cli.terminal.out(`The state was exported to ${file}.`)
  return 'ok'
}
