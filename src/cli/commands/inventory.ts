import { Command, Option } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

/** The timeout is long because every node is queried, including nodes that are not responding. */
const TIMEOUT_MS = 120_000

export function inventoryCommand(cli: Cli): Command {
  return new Command('inventory')
    .description('print the guests as a dynamic inventory for Ansible, grouped by node, tag and kind')
    .option('--list', 'all groups and hosts (the default)')
    .addOption(new Option('--host <name>', 'print the variables for one host').conflicts('list'))
    .action(async ({ host }: { host?: string }) => cli.setExitStatus(await printInventory(cli, host)))
}

/**
 * Prints the inventory for ansible-core's `script` plugin. The `_meta` key holds all host variables, so that Ansible
 * does not have to run this command again for each host.
 */
async function printInventory(cli: Cli, hostName: string | undefined): Promise<ExitStatus> {
  const { resolveClient } = await import('../client.ts')
  // Use a simulated cluster only if `--lab` is given. Otherwise Ansible could connect to real machines that share a
  // name with a simulated guest.
  const found = await resolveClient(cli, cli.globalOptions().lab !== undefined)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('inventory', { timeoutMs: TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  const { hosts } = reply.value
  // The groups that the playbooks use must exist even if they are empty.
  const groups: Record<string, { hosts: string[] }> = { lxc_containers: { hosts: [] }, docker_vms: { hosts: [] } }
  for (const host of hosts) {
    for (const group of host.groups) {
      groups[group] ??= { hosts: [] }
      groups[group].hosts.push(host.name)
    }
  }
  const hostvars = Object.fromEntries(hosts.map(({ name, vars }) => [name, vars]))
  const inventory = { all: { vars: { watchdog_socket: found.client.path } }, ...groups, _meta: { hostvars } }
  const output = hostName === undefined ? inventory : hosts.find(({ name }) => name === hostName)?.vars
  if (output === undefined) return fail(cli, { exit: 'no', sentence: `The inventory has no host called ${hostName}.` })
  cli.terminal.out(JSON.stringify(output, null, 2))
  return 'ok'
}
