import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { Exit } from '../exit-codes.ts'

type RoleOptions = {
  readonly features?: string
  readonly user: string
  /** The token name, or false if the user logs in with a password. */
  readonly token: string | false
  readonly pve: string
}

export function proxmoxCommand(cli: Cli): Command {
  const proxmox = new Command('proxmox').description('set up and check access to the Proxmox clusters')
  proxmox
    .command('role')
    .description(
      'print the commands that create or repair a user, its token and its roles, with the least privileges needed',
    )
    .option(
      '--features <list>',
      'the features to grant: views, agent, journals, updates, start-missed, guest-resets, guest-watchdog, guest-recover, node-watchdog, power, ceph-flags, host-updates; or all, which leaves out guest-resets and guest-watchdog',
    )
    .option('--user <user@realm>', 'the user to create', 'watchdog@pve')
    .option('--token <name>', 'the name of the token to create', 'watchdog')
    .option('--no-token', 'do not create a token; the user logs in with a password')
    .option('--pve <version>', 'major version of Proxmox VE', '9')
    .addHelpText(
      'after',
      '\nBy default it grants the features that the configuration needs, or else views, agent and journals.\n\nExamples:\n  proxmox-watchdog proxmox role\n  proxmox-watchdog proxmox role --features views,journals,node-watchdog | ssh root@pve1 sh',
    )
    .action(async (options: RoleOptions) => cli.end(await printRoleCommands(cli, options)))
  proxmox
    .command('check')
    .description(
      'check each endpoint of each cluster and each Backup Server, and list missing privileges; exits with 0 if all checks pass',
    )
    .option('--json', 'print JSON')
    .action(async (options: { json?: boolean }) => cli.end(await checkProxmoxAccess(cli, options)))
  return proxmox
}

async function printRoleCommands(cli: Cli, options: RoleOptions): Promise<Exit> {
  const { isTokenName, isUserName, roleCommands } = await import('../../core/audit/access/role-commands.ts')
  const { user, token, pve } = options
  if (!isUserName(user)) {
    return fail(cli, { exit: 'usage', sentence: `${user} is not a Proxmox user name, such as watchdog@pve.` })
  }
  if (token !== false && !isTokenName(token))
    return fail(cli, { exit: 'usage', sentence: `${token} is not a valid token name.` })
  const major = Number(/^(\d+)/.exec(pve)?.[1] ?? 'NaN')
  if (!(major >= 7)) return fail(cli, { exit: 'usage', sentence: 'Proxmox VE 7, 8 and 9 are supported.' })
  const features = await selectFeatures(cli, options.features)
  if (!features.ok) return fail(cli, { exit: 'usage', sentence: features.sentence })
  const commands = roleCommands({ features: features.list, user, major, ...(token === false ? {} : { token }) })
  // The commands are printed without wrapping, so that they can be copied and run.
  cli.terminal.raw(`${commands.join('\n')}\n`)
  return 'ok'
}

async function selectFeatures(cli: Cli, given: string | undefined) {
  const { isFeature, PROXMOX_FEATURES } = await import('../../core/audit/access/features.ts')
  const among = (names: readonly string[]) => ({
    ok: true as const,
    // The `views` feature (read access) is always included, because every other feature depends on it.
    list: PROXMOX_FEATURES.filter((each) => each === 'views' || names.includes(each)),
  })
  // These features allow reading files and running commands as root in VMs, so `--features all` does not include them.
  const inGuests = ['guest-resets', 'guest-watchdog']
  if (given === 'all') return among(PROXMOX_FEATURES.filter((feature) => !inGuests.includes(feature)))
  if (given === undefined) return among(await configuredFeatures(cli))
  const names = given.split(',').map((each) => each.trim())
  const unknown = names.find((each) => !isFeature(each))
  if (unknown === undefined) return among(names)
  const sentence = `Unknown feature ${unknown}. Valid features are ${PROXMOX_FEATURES.join(', ')}, and all.`
  return { ok: false as const, sentence }
}

/**
 * Returns the features that the configuration needs. A missing or invalid configuration yields the defaults, since the
 * role is often created first.
 */
async function configuredFeatures(cli: Cli): Promise<readonly string[]> {
  const { configurationOf } = await import('../configuration.ts')
  const { configuredClusters } = await import('../../app/proxmox/configured.ts')
  const loaded = configurationOf(cli)
  const features = loaded.ok ? configuredClusters(loaded.configuration).flatMap((each) => each.features) : []
  return features.length > 0 ? features : ['views', 'agent', 'journals']
}

async function checkProxmoxAccess(cli: Cli, options: { readonly json?: boolean }): Promise<Exit> {
  const { configurationOf } = await import('../configuration.ts')
  const loaded = configurationOf(cli)
  if (!loaded.ok) return fail(cli, loaded)
  const { configuredClusters } = await import('../../app/proxmox/configured.ts')
  const configured = configuredClusters(loaded.configuration)
  const { pbs } = loaded.configuration
  if (configured.length === 0 && pbs.length === 0) {
    const sentence =
      'No Proxmox cluster is configured: `proxmox-watchdog proxmox role` prints the commands that create a token for one.'
    return fail(cli, { exit: 'configuration', sentence })
  }
  const { checkCluster } = await import('../../app/proxmox/check.ts')
  const { checkBackupServer } = await import('../../app/proxmox/check-backup-server.ts')
  const { SystemClock } = await import('../../app/system-clock.ts')
  const clock = new SystemClock()
  const [clusters, servers] = await Promise.all([
    Promise.all(configured.map((each) => checkCluster(each, clock))),
    Promise.all(pbs.map((each) => checkBackupServer(each, clock))),
  ])
  const ok = [...clusters, ...servers].every((each) => each.ok)
  if (options.json === true) {
    cli.terminal.out(JSON.stringify({ ok, clusters, ...(servers.length > 0 && { backupServers: servers }) }, null, 2))
  } else {
    const { renderBackupServerCheck, renderProxmoxCheck } = await import('../render/proxmox.ts')
    const { canvasOf } = await import('../text/canvas.ts')
    const canvas = canvasOf(cli.terminal)
    const parts = [
      ...clusters.map((each) => renderProxmoxCheck(each, canvas)),
      ...servers.map((each) => renderBackupServerCheck(each, canvas)),
    ]
    cli.terminal.out(parts.join('\n\n'))
  }
  return ok ? 'ok' : 'no'
}
