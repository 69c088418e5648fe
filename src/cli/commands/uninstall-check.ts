import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

export function uninstallCheckCommand(cli: Cli): Command {
  return new Command('uninstall-check')
    .description(
      'check whether the watchdog has left an outlet off or a timer armed; exits with 0 if it is safe to remove',
    )
    .addHelpText(
      'after',
      '\nIf the watchdog is not running, this command checks its saved state and its records of the outlets that it turned off. It also lists what would stay behind, with the commands that remove it: the node package, SSH keys, API tokens, and the user, permissions and roles in Proxmox.',
    )
    .action(async () => {
      const exit = await runUninstallCheck(cli)
      await showRemainingAccess(cli, exit)
      cli.setExitStatus(exit)
    })
}

async function showRemainingAccess(cli: Cli, exit: ExitStatus): Promise<void> {
  const loaded = (await import('../configuration.ts')).loadCliConfiguration(cli)
  const { listRemainingAccess } = await import('../remaining-access.ts')
  if (!loaded.ok && exit === 'ok')
    cli.terminal.out(
      'The configuration could not be read. docs/setup.md#revoking-access says how to revoke its tokens and SSH keys.',
    )
  const items = loaded.ok ? await listRemainingAccess(loaded.configuration) : []
  if (items.length === 0) return
  cli.terminal.out(
    '\nRemoving the watchdog leaves these behind. Remove them in this order, but keep those that another instance still uses.',
  )
  for (const item of items) cli.terminal.raw(`${item}\n`)
}

async function runUninstallCheck(cli: Cli): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  const { listLeftoversFromStatus, listLeftoversFromDirectory } = await import('../leftovers.ts')
  // Never fall back to a running simulation, because its state is unrelated to the installed watchdog.
  const found = await resolveClient(cli, false)
  if (!found.ok) return fail(cli, found)
  const status = await found.client.call('status')
  if (!status.ok && status.exit !== 'unavailable') return fail(cli, status)
  const { dirname } = await import('node:path')
  const leftovers = status.ok
    ? listLeftoversFromStatus(status.value)
    : listLeftoversFromDirectory(dirname(found.client.path))
  if (!leftovers.ok) return fail(cli, leftovers)
  if (leftovers.leftovers.length === 0) {
    cli.terminal.out('The watchdog has not left any outlet off or any timer running, so it can be removed.')
    return 'ok'
  }
  cli.terminal.out('Do not remove the watchdog yet. It has unfinished work:')
  for (const leftover of leftovers.leftovers) cli.terminal.out(`  ${leftover}`)
  return 'no'
}
