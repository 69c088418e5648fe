import { Command, Option } from 'commander'
import type { Role } from '../../ports/access.ts'
import type { AccountKind } from '../../ports/account-store.ts'
import type { Cli } from '../cli.ts'

const loadAccountActions = () => import('../accounts.ts')

const roleOption = (defaultRole: Role) =>
  new Option('--role <role>', 'a viewer has read-only access; an operator can also make changes')
    .choices(['viewer', 'operator'])
    .default(defaultRole)

export function usersCommand(cli: Cli): Command {
  const users = new Command('users').description('manage web page users; works without a running watchdog')
  users
    .command('add')
    .description('add a user; prompts for the password, or reads it from standard input')
    .argument('<name>')
    .addOption(roleOption('operator'))
    .action(async (name: string, { role }: { role: Role }) =>
      cli.setExitStatus(await (await loadAccountActions()).addUser(cli, name, role)),
    )
  users
    .command('password')
    .description('change a user’s password and log out all of their sessions')
    .argument('<name>')
    .action(async (name: string) => cli.setExitStatus(await (await loadAccountActions()).setPassword(cli, name)))
  return addRemoveAndListCommands(users, cli, 'user')
}

export function tokensCommand(cli: Cli): Command {
  const tokens = new Command('tokens').description('manage API tokens for scripts; works without a running watchdog')
  tokens
    .command('add')
    .description('create a token and print it; it cannot be shown again')
    .argument('<name>', 'a name for the token, shown in events')
    .addOption(roleOption('viewer'))
    .option('--expires <duration>', 'how long the token is valid, such as 90d; by default it never expires')
    .action(async (name: string, { role, expires }: { role: Role; expires?: string }) =>
      cli.setExitStatus(await (await loadAccountActions()).addToken(cli, name, role, expires)),
    )
  return addRemoveAndListCommands(tokens, cli, 'token')
}

function addRemoveAndListCommands(group: Command, cli: Cli, kind: AccountKind): Command {
  group
    .command('remove')
    .description(`remove a ${kind}, with immediate effect`)
    .argument('<name>')
    .action(async (name: string) =>
      cli.setExitStatus(await (await loadAccountActions()).removeAccountByName(cli, kind, name)),
    )
  group
    .command('list')
    .description(`list the ${kind}s and their roles`)
    .option('--json', 'print JSON')
    .action(async ({ json = false }: { json?: boolean }) =>
      cli.setExitStatus(await (await loadAccountActions()).printAccounts(cli, kind, json)),
    )
  return group
}
