import { isDeepStrictEqual } from 'node:util'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { readRequiredFeatures } from '../../app/proxmox/required-features.ts'
import type { TrustedEndpoint } from '../../app/setup/certificates.ts'
import { type AdminSession, createApiCaller, discoverCluster } from '../../app/setup/cluster-discovery.ts'
import {
  type AccessPlan,
  limitRevocationsToGuests,
  planAccess,
  readAccessState,
  readMissingPrivileges,
  sendAllRequests,
} from '../../app/setup/proxmox-access.ts'
import type { Configuration } from '../../config/configuration.ts'
import { listVmMonitorFeatures, type ProxmoxFeature, ROOT_IN_VMS_WARNING } from '../../core/audit/access/features.ts'
import { buildRoleCommands, buildRoles, formatFeaturesFlag } from '../../core/audit/access/role-commands.ts'
import { formatClusterSuffix, formatList } from '../../core/format.ts'
import { SetupAbortedError } from './dialogue.ts'
import { askForAdministrator, logIn } from './proxmox-login.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'
import { findLoneNode } from './ssh.ts'

/**
 * Uses an administrator's session to grant the roles that `features` need. Asks for confirmation if the new roles would
 * override inherited roles. `--revoke-privileges` skips the confirmation.
 */
export async function grantAsAdministrator(
  { dialogue, options }: SetupSession,
  admin: AdminSession,
  id: string,
  features: readonly ProxmoxFeature[],
  major: number,
): Promise<SetupResult<{ plan: AccessPlan }>> {
  const result = await readAccessState(admin.call)
  if (!result.ok) return result
  const plan = planAccess(result.state, id, buildRoles({ features, major }))
  if (plan.overriddenRoles.length > 0 && options.revokePrivileges !== true) {
    const warning = `The watchdog’s roles would override roles that ${id} or its user inherits: ${formatList(plan.overriddenRoles)}.`
    if (!(await dialogue.confirm(`${warning} Continue?`, false, { option: 'revokePrivileges' }))) {
      return setupFailure(`No privileges were changed. Give the watchdog a dedicated user with --token-id.`, 'no')
    }
  }
  const sendResult = await sendAllRequests(admin.call, plan.grants)
  return sendResult.ok ? { ok: true, plan } : sendResult
}

/**
 * Grants the required privileges to the token of each new or changed cluster. The user may also agree to remove
 * privileges, and the returned functions revoke those. Call the functions only after the new configuration is in
 * effect, because the old one may still need the privileges.
 */
export async function reconcilePrivileges(
  session: SetupSession,
  before: Configuration,
): Promise<(() => Promise<void>)[]> {
  const revocations: (() => Promise<void>)[] = []
  for (const cluster of listClustersToReconcile(session, before)) {
    const revoke = await reconcileClusterPrivileges(session, cluster)
    if (revoke !== undefined) revocations.push(revoke)
  }
  return revocations
}

/** Has the privileges of every cluster checked before saving, even if its features have not changed. */
export function checkAllPrivileges(session: SetupSession): void {
  for (const { cluster } of session.configuration().proxmox) session.visitedClusters.add(cluster)
}

function listClustersToReconcile(session: SetupSession, before: Configuration): ConfiguredCluster[] {
  return configuredClusters(session.configuration()).filter(({ settings: { cluster: name }, features }) => {
    const previous = configuredClusters(before).find(({ settings }) => settings.cluster === name)
    return session.visitedClusters.has(name) || !isDeepStrictEqual(previous?.features, features)
  })
}

/** Lists every privilege of the roles that `reconcilePrivileges` may grant. */
export async function showPrivileges(session: SetupSession, before: Configuration): Promise<void> {
  for (const cluster of listClustersToReconcile(session, before)) {
    const node = await findReachableNode(session, cluster)
    if (node === undefined) continue
    const { auth, cluster: name } = cluster.settings
    const roles = buildRoles(node)
    const lines = [
      `The roles for ${auth.kind === 'token' ? auth.id : auth.username}${formatClusterSuffix(name, findLoneNode(session))} grant these privileges:`,
      ...roles.map(
        ({ path, privileges, propagate }) => `  ${path}${propagate ? '' : ' only'}: ${privileges.join(', ')}`,
      ),
      ...(roles.some(({ privileges }) => privileges.includes('Sys.Console'))
        ? ['Proxmox requires Sys.Console for changes to HA. It is a powerful privilege, so keep the secret safe.']
        : []),
    ]
    session.dialogue.print('plain', lines.join('\n'))
    warnOfVmMonitor(session, listVmMonitorFeatures(node.features, node.major))
  }
}

function warnOfVmMonitor(session: SetupSession, causes: readonly ProxmoxFeature[]): void {
  if (causes.length === 0) return
  const advice = causes.every((feature) => feature === 'agent')
    ? `The watchdog uses it only to read the disks and addresses of VMs. To do without that, run: ${session.command('setup proxmox --no-agent-privileges')}`
    : 'It is needed as long as `guests.recover` or `guests.watchdogPrivileges` is on.'
  session.dialogue.print('warning', `${ROOT_IN_VMS_WARNING} ${advice}`)
}

/** Reports whether this run revokes privileges, or declines the guest agents while the token can still use them. */
async function asksToRevoke({ options }: SetupSession, { listMissingPrivileges }: Principal): Promise<boolean> {
  if (options.revokePrivileges === true) return true
  return options.agentPrivileges === false && (await listMissingPrivileges(['agent'])).length === 0
}

/** A cluster's API token or user, and the details needed to check and change its privileges. */
type Principal = {
  readonly cluster: string
  readonly id: string
  readonly features: readonly ProxmoxFeature[]
  readonly major: number
  readonly endpoint: TrustedEndpoint
  /** Returns the privileges that the token or user currently lacks, by default for all of its features. */
  readonly listMissingPrivileges: (features?: readonly ProxmoxFeature[]) => Promise<readonly string[]>
}

async function reconcileClusterPrivileges(
  session: SetupSession,
  cluster: ConfiguredCluster,
): Promise<(() => Promise<void>) | undefined> {
  const { dialogue, options } = session
  const { settings } = cluster
  const id = settings.auth.kind === 'token' ? settings.auth.id : settings.auth.username
  const node = await findReachableNode(session, cluster)
  if (node === undefined) {
    const remedy = `Run \`${session.command('proxmox check')}\` to see why, and then \`${session.command('setup proxmox')}\`.`
    dialogue.print(
      'warning',
      `${findLoneNode(session) ?? `Cluster ${settings.cluster}`} is not responding or rejects ${id}, so its privileges were not checked. ${remedy}`,
    )
    return undefined
  }
  const listMissingPrivileges = async (features = node.features) => {
    const result = await readMissingPrivileges(createApiCaller(node.endpoint, settings.auth), features, node.major)
    if (!result.ok) throw new SetupAbortedError('unavailable', result.sentence)
    return result.missing
  }
  const principal = { ...node, cluster: settings.cluster, id, listMissingPrivileges }
  const { plan: fullPlan } = (await isGrantOptional(session, principal))
    ? await grantIfPossible(session, principal)
    : await session.attempt(() => grantMissingPrivileges(session, principal))
  const isNarrowing = options.agentPrivileges === false
  const plan = fullPlan && isNarrowing ? limitRevocationsToGuests(fullPlan) : fullPlan
  const admin = session.adminSessions.get(settings.cluster)
  if (admin === undefined || plan === undefined || plan.unneededPrivileges.length === 0) return undefined
  const surplusNotice = `This watchdog does not need ${formatList(plan.unneededPrivileges)}, but another watchdog that uses the same roles might.`
  if (
    !(
      options.revokePrivileges ??
      (await dialogue.confirm(`${surplusNotice} Revoke them?`, isNarrowing, { unattendedDefault: false }))
    )
  ) {
    if (!dialogue.canPrompt) dialogue.print('warning', `${surplusNotice} To revoke them, pass --revoke-privileges.`)
    return undefined
  }
  return async () => {
    const sendResult = await sendAllRequests(admin.call, plan.revocations)
    dialogue.print(
      sendResult.ok ? 'good' : 'warning',
      sendResult.ok ? `Revoked ${formatList(plan.unneededPrivileges)}.` : sendResult.sentence,
    )
  }
}

/**
 * Reports whether this is a script that needs an administrator only for `buttons: repair`. Releases up to 0.9.0 did not
 * ask for that privilege, so such a script has to succeed without it.
 */
async function isGrantOptional(session: SetupSession, principal: Principal): Promise<boolean> {
  const { cluster, features, listMissingPrivileges } = principal
  if (session.dialogue.isAttended || !features.includes('repair-buttons')) return false
  if (!session.adminSessions.has(cluster) && (await asksToRevoke(session, principal))) return false
  const otherFeatures = features.filter((feature) => feature !== 'repair-buttons')
  return (await listMissingPrivileges()).length > 0 && (await listMissingPrivileges(otherFeatures)).length === 0
}

/** Grants the privilege of the buttons if the options allow that. Otherwise, it warns and says how to grant it. */
async function grantIfPossible(session: SetupSession, principal: Principal): Promise<{ plan?: AccessPlan }> {
  const { dialogue, adminSessions } = session
  const missing = await principal.listMissingPrivileges()
  if (adminSessions.has(principal.cluster) || dialogue.has('passwordFile')) {
    const result = await grantMissingPrivileges(session, principal).catch((error: unknown) => {
      if (error instanceof SetupAbortedError && error.exit === 'usage') return setupFailure(error.message)
      throw error
    })
    if (result.ok) return result
    dialogue.print('warning', result.sentence)
  }
  postponeGrant(session, principal, `${principal.id} still needs ${formatList(missing)} for \`buttons: repair\`.`)
  return {}
}

/**
 * Makes one attempt to grant the missing privileges. The result includes the access plan only if the roles were granted
 * through an administrator's session.
 */
async function grantMissingPrivileges(
  session: SetupSession,
  principal: Principal,
): Promise<SetupResult<{ plan?: AccessPlan }>> {
  const { dialogue, adminSessions } = session
  const { cluster, id, features, major } = principal
  const missing = await principal.listMissingPrivileges()
  let admin = adminSessions.get(cluster)
  if (admin === undefined) {
    if (missing.length === 0 && !(await asksToRevoke(session, principal))) return { ok: true }
    const missingNotice = `${id} still needs ${formatList(missing)}.`
    const method = missing.length === 0 ? 'login' : await chooseGrantMethod(session, missingNotice)
    if (method === 'later') return postponeGrant(session, principal, missingNotice)
    if (method === 'commands') return grantManually(session, principal)
    const login = await logIn(session, principal.endpoint, await askForAdministrator(dialogue))
    if (!login.ok) return login
    admin = login.admin
  }
  // The user may have given the token custom roles. Leave them unchanged if they provide all required privileges.
  if (missing.length === 0 && !(await hasWatchdogRoles(admin, id, features, major))) return { ok: true }
  const grantResult = await grantAsAdministrator(session, admin, id, features, major)
  if (!grantResult.ok) {
    adminSessions.delete(cluster)
    return grantResult
  }
  adminSessions.set(cluster, admin)
  const stillMissing = await principal.listMissingPrivileges()
  if (stillMissing.length > 0) {
    dialogue.print(
      'warning',
      `${id} still lacks ${formatList(stillMissing)}. Look for an entry that overrides its roles under Datacenter > Permissions.`,
    )
  } else if (missing.length > 0) dialogue.print('good', `Granted ${formatList(missing)} to ${id}.`)
  return grantResult
}

function postponeGrant(session: SetupSession, { id, major, features }: Principal, missingNotice: string): SetupResult {
  const [user, token] = id.split('!')
  if (session.options.grantLater === true) {
    session.dialogue.print('plain', `${missingNotice} The features that need them will work once they are granted.`)
    return { ok: true }
  }
  session.dialogue.print('warning', `${missingNotice} The features that need them will not work until you grant them.`)
  const roleCommand = `proxmox role --user ${user} ${token === undefined ? '--no-token' : `--token ${token}`} --pve ${major}`
  session.suggestedCommands.set(
    roleCommand + formatFeaturesFlag(features),
    'prints the commands that grant the missing privileges',
  )
  return { ok: true }
}

async function grantManually({ dialogue }: SetupSession, principal: Principal): Promise<SetupResult> {
  dialogue.print('plain', 'Run these commands as root on a node:')
  dialogue.print('copy', buildAdditiveRoleCommands(principal.id, principal.features, principal.major))
  await dialogue.text('Press Enter when you have run them')
  return (await principal.listMissingPrivileges()).length === 0
    ? { ok: true }
    : setupFailure('Some privileges are still missing.')
}

/**
 * Returns the shell commands that `proxmox role` prints, with `--append` added so that an existing role keeps its
 * privileges. Shell comments and the command that lists permissions are omitted, so that a new token's secret does not
 * scroll off the screen.
 */
export function buildAdditiveRoleCommands(id: string, features: readonly ProxmoxFeature[], major: number): string {
  const [user = '', token] = id.split('!')
  return buildRoleCommands({ features, user, token, major })
    .filter((line) => /^\s*(?:pveum|expire=)/.test(line) && !/^pveum user (?:token )?permissions/.test(line))
    .map((line) => (line.includes('pveum role modify') ? `${line} --append 1` : line))
    .join('\n')
}

async function hasWatchdogRoles(admin: AdminSession, id: string, features: readonly ProxmoxFeature[], major: number) {
  const result = await readAccessState(admin.call)
  return result.ok && planAccess(result.state, id, buildRoles({ features, major })).grants.length === 0
}

async function chooseGrantMethod({ dialogue, options }: SetupSession, missingNotice: string) {
  if (dialogue.has('passwordFile')) return 'login'
  if (options.grantLater === true) return 'later'
  if (!dialogue.canPrompt) {
    throw new SetupAbortedError(
      'usage',
      `${missingNotice} Pass an administrator’s password with --password-file, or pass --grant-later.`,
    )
  }
  dialogue.print('plain', missingNotice)
  return dialogue.select('A token cannot grant itself privileges. How do you want to grant them?', [
    { value: 'login', label: 'Log in once as an administrator' },
    { value: 'commands', label: 'Show the commands to run on a node' },
    { value: 'later', label: 'Later' },
  ])
}

/** Returns a node that accepts the token, with its major version and the features that the token has to allow. */
export async function findReachableNode(session: SetupSession, cluster: ConfiguredCluster) {
  const { settings } = cluster
  for (const { url, tls = settings.tls } of settings.endpoints) {
    const endpoint = { url, tls }
    const call = createApiCaller(endpoint, settings.auth)
    if (!(await call({ method: 'GET', path: '/version' })).ok) continue
    const result = await discoverCluster(session.adminSessions.get(settings.cluster)?.call ?? call)
    if (result.ok) return { endpoint, major: result.survey.major, features: await readRequiredFeatures(cluster) }
  }
  return undefined
}
