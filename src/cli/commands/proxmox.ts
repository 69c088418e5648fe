import { existsSync } from 'node:fs'
import { Command } from 'commander'
import type { ConfiguredCluster } from '../../app/proxmox/configured-clusters.ts'
import { type Cli, fail } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'

type RoleOptions = {
  readonly features?: string
  readonly user?: string
  /** The token name, or false if the user logs in with a password. */
  readonly token?: string | false
  readonly pve: string
}

export function proxmoxCommand(cli: Cli): Command {
  const proxmox = new Command('proxmox').description('set up and check access to the Proxmox clusters')
  proxmox
    .command('role')
    .description(
      'print the commands that create or repair the Proxmox user, API token and roles that your features need',
    )
    .option(
      '--features <list>',
      'the features to grant: views, agent, journals, updates, start-services, start-missed, guest-restart, ha-errors, guest-resets, guest-watchdog, guest-recover, app-restart, repair-buttons, node-watchdog, power, ceph-flags, host-updates; use all for every feature except guest-resets and guest-watchdog',
    )
    .option('--user <user@realm>', 'the user; by default the configured one, or watchdog@pve')
    .option('--token <name>', 'the name of the token; by default the configured one, or watchdog')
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
  const clusters = await loadClusters(cli)
  const { user, token } = selectIdentity(cli, clusters, options)
  if (!isUserName(user)) {
    return fail(cli, {
      exit: 'usage',
      sentence: `${user} is not a valid Proxmox user name. Expected a name such as watchdog@pve.`,
    })
  }
  if (token !== false && !isTokenName(token))
    return fail(cli, { exit: 'usage', sentence: `${token} is not a valid token name.` })
  const major = Number(/^(\d+)/.exec(options.pve)?.[1] ?? 'NaN')
  if (!(major >= 7)) return fail(cli, { exit: 'usage', sentence: 'Proxmox VE 7, 8 and 9 are supported.' })
  const features = await selectFeatures(clusters, options.features)
  if (!features.ok) return fail(cli, { exit: 'usage', sentence: features.sentence })
  const commands = buildRoleCommands({ features: features.list, user, major, ...(token === false ? {} : { token }) })
  // The commands are printed without wrapping, so that they can be copied and run.
  cli.terminal.raw(`${commands.join('\n')}\n`)
  return 'ok'
}

/** Fills in the user and the token that the options leave open with those in use, so that no retired token returns. */
function selectIdentity(cli: Cli, clusters: readonly ConfiguredCluster[], options: RoleOptions) {
  const ids = clusters
    .map(({ settings: { auth } }) => (auth.kind === 'token' ? auth.id : auth.username))
    .filter((id) => options.user === undefined || id.split('!')[0] === options.user)
  const [id = 'watchdog@pve!watchdog', ...otherIds] = new Set(ids)
  if (otherIds.length > 0 && options.token === undefined)
    cli.terminal.err(`These commands are for ${id}. For ${otherIds.join(' or ')}, pass --user and --token.`)
  const [user = '', token = false as const] = id.split('!')
  return { user: options.user ?? user, token: options.token ?? token }
}

async function selectFeatures(clusters: readonly ConfiguredCluster[], featuresOption: string | undefined) {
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
  if (featuresOption === undefined)
    return toSelection(clusters.length > 0 ? clusters.flatMap(({ features }) => features) : ['agent', 'journals'])
  const names = featuresOption.split(',').map((name) => name.trim())
  const unknown = names.find((name) => !isFeature(name))
  if (unknown === undefined) return toSelection(names)
  const sentence = `Unknown feature ${unknown}. Valid features are ${PROXMOX_FEATURES.join(', ')}, and all.`
  return { ok: false as const, sentence }
}

/** Returns no cluster if the configuration is missing or invalid. Users often create the role before they write it. */
async function loadClusters(cli: Cli): Promise<readonly ConfiguredCluster[]> {
  const { loadCliConfiguration } = await import('../configuration.ts')
  const { configuredClusters } = await import('../../app/proxmox/configured-clusters.ts')
  const { locateConfigFile } = await import('../../config/locate.ts')
  const loaded = loadCliConfiguration(cli)
  if (loaded.ok) return configuredClusters(loaded.configuration)
  const located = locateConfigFile(cli.globalOptions().config, cli.env, existsSync)
  if (located.kind !== 'none')
    cli.terminal.err(`${located.file} could not be loaded, so its token and its features are not taken into account.`)
  return []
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
