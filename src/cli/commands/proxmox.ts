import { Command } from 'commander'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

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
    .description('print the commands that create or repair a least-privilege Proxmox user, API token and roles')
    .option(
      '--features <list>',
      'the features to grant: views, agent, journals, updates, start-missed, guest-restart, ha-errors, guest-resets, guest-watchdog, guest-recover, node-watchdog, power, ceph-flags, host-updates; use all for every feature except guest-resets and guest-watchdog',
    )
    .option('--user <user@realm>', 'the user to create', 'watchdog@pve')
    .option('--token <name>', 'the name of the token to create', 'watchdog')
    .option('--no-token', 'do not create a token; the user logs in with a password')
    .option('--pve <version>', 'major version of Proxmox VE', '9')
    .addHelpText(
      'after',
      '\nBy default, the commands grant the privileges that your configuration needs. If no cluster is configured or the configuration is invalid, --features defaults to views,agent,journals.\n\nExamples:\n  proxmox-watchdog proxmox role\n  proxmox-watchdog proxmox role --features views,journals,node-watchdog | ssh root@pve1 sh',
    )
    .action(async (options: RoleOptions) => cli.setExitStatus(await printRoleCommands(cli, options)))
  proxmox
    .command('check')
    .description(
      'check each endpoint of each cluster and each Backup Server, and list missing privileges; exits with 0 if all checks pass',
    )
    .option('--json', 'print JSON')
    .action(async (options: { json?: boolean }) => cli.setExitStatus(await checkProxmoxAccess(cli, options)))
  return proxmox
}

async function printRoleCommands(cli: Cli, options: RoleOptions): Promise<ExitStatus> {
  const { isTokenName, isUserName, buildRoleCommands } = await import('../../core/audit/access/role-commands.ts')
  const { user, token, pve } = options
  if (!isUserName(user)) {
    return fail(cli, {
      exit: 'usage',
      sentence: `${user} is not a valid Proxmox user name. Expected a name such as watchdog@pve.`,
    })
  }
  if (token !== false && !isTokenName(token))
    return fail(cli, { exit: 'usage', sentence: `${token} is not a valid token name.` })
  const major = Number(/^(\d+)/.exec(pve)?.[1] ?? 'NaN')
  if (!(major >= 7)) return fail(cli, { exit: 'usage', sentence: 'Proxmox VE 7, 8 and 9 are supported.' })
  const features = await selectFeatures(cli, options.features)
  if (!features.ok) return fail(cli, { exit: 'usage', sentence: features.sentence })
  const commands = buildRoleCommands({ features: features.list, user, major, ...(token === false ? {} : { token }) })
  // The commands are printed without wrapping, so that they can be copied and run.
  cli.terminal.raw(`${commands.join('\n')}\n`)
  return 'ok'
}

async function selectFeatures(cli: Cli, featuresOption: string | undefined) {
  const { isFeature, PROXMOX_FEATURES } = await import('../../core/audit/access/features.ts')
  const toSelection = (names: readonly string[]) => ({
    ok: true as const,
    // The `views` feature (read access) is always included, because every other feature depends on it.
    list: PROXMOX_FEATURES.filter((name) => name === 'views' || names.includes(name)),
  })
  // These features allow reading files and running commands as root in VMs, so `--features all` does not include them.
  const guestRootFeatures = ['guest-resets', 'guest-watchdog']
  if (featuresOption === 'all')
    return toSelection(PROXMOX_FEATURES.filter((feature) => !guestRootFeatures.includes(feature)))
  if (featuresOption === undefined) return toSelection(await loadConfiguredFeatures(cli))
  const names = featuresOption.split(',').map((name) => name.trim())
  const unknown = names.find((name) => !isFeature(name))
  if (unknown === undefined) return toSelection(names)
  const sentence = `Unknown feature ${unknown}. Valid features are ${PROXMOX_FEATURES.join(', ')}, and all.`
  return { ok: false as const, sentence }
}

/**
 * Returns the features that the configuration needs, or the defaults if the configuration is missing or invalid. Users
 * often create the Proxmox role before they write the configuration.
 */
async function loadConfiguredFeatures(cli: Cli): Promise<readonly string[]> {
  const { loadCliConfiguration } = await import('../configuration.ts')
  const { configuredClusters } = await import('../../app/proxmox/configured-clusters.ts')
  const loaded = loadCliConfiguration(cli)
  const features = loaded.ok ? configuredClusters(loaded.configuration).flatMap((cluster) => cluster.features) : []
  return features.length > 0 ? features : ['views', 'agent', 'journals']
}

async function checkProxmoxAccess(cli: Cli, options: { readonly json?: boolean }): Promise<ExitStatus> {
  const { loadCliConfiguration } = await import('../configuration.ts')
  const loaded = loadCliConfiguration(cli)
  if (!loaded.ok) return fail(cli, loaded)
  const { configuredClusters } = await import('../../app/proxmox/configured-clusters.ts')
  const clusterConfigs = configuredClusters(loaded.configuration)
  const { pbs } = loaded.configuration
  if (clusterConfigs.length === 0 && pbs.length === 0) {
    const sentence =
      'No Proxmox cluster is configured. To print the commands that create an API token, run `proxmox-watchdog proxmox role`.'
    return fail(cli, { exit: 'configuration', sentence })
  }
  const { checkCluster } = await import('../../app/proxmox/check.ts')
  const { checkBackupServer } = await import('../../app/proxmox/check-backup-server.ts')
  const { SystemClock } = await import('../../app/system-clock.ts')
  const clock = new SystemClock()
  const [clusters, servers] = await Promise.all([
    Promise.all(clusterConfigs.map((target) => checkCluster(target, clock))),
    Promise.all(pbs.map((target) => checkBackupServer(target, clock))),
  ])
  const ok = [...clusters, ...servers].every((target) => target.ok)
  if (options.json === true) {
    cli.terminal.out(JSON.stringify({ ok, clusters, ...(servers.length > 0 && { backupServers: servers }) }, null, 2))
  } else {
    const { renderBackupServerCheck, renderProxmoxCheck } = await import('../render/proxmox.ts')
    const { createCanvas } = await import('../text/canvas.ts')
    const canvas = createCanvas(cli.terminal)
    const sections = [
      ...clusters.map((target) => renderProxmoxCheck(target, canvas)),
      ...servers.map((target) => renderBackupServerCheck(target, canvas)),
    ]
    cli.terminal.out(sections.join('\n\n'))
  }
  return ok ? 'ok' : 'no'
}
