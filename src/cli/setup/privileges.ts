import { isDeepStrictEqual } from 'node:util'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured.ts'
import type { TrustedEndpoint } from '../../app/setup/certificates.ts'
import { type AdminSession, callerOf, surveyCluster } from '../../app/setup/cluster-survey.ts'
import {
  type AccessPlan,
  planAccess,
  readAccessState,
  readMissingPrivileges,
  sendAll,
} from '../../app/setup/proxmox-access.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { ProxmoxFeature } from '../../core/audit/access/features.ts'
import { roleCommands, rolesFor } from '../../core/audit/access/role-commands.ts'
import { list } from '../../core/phrase.ts'
import { SetupStopped } from './dialogue.ts'
import { DEFAULT_ADMINISTRATOR, logIn } from './proxmox-login.ts'
import { type Attempt, failed, type Session } from './session.ts'

/** Grants the roles that the features need. It never revokes anything without asking. */
export async function grantAsAdministrator(
  { dialogue, options }: Session,
  admin: AdminSession,
  id: string,
  features: readonly ProxmoxFeature[],
  major: number,
): Promise<Attempt<{ plan: AccessPlan }>> {
  const read = await readAccessState(admin.call)
  if (!read.ok) return read
  const plan = planAccess(read.state, id, rolesFor({ features, major }))
  if (plan.overridden.length > 0 && options.revokePrivileges !== true) {
    const loss = `The watchdog’s roles would replace ${list(plan.overridden)} for ${id} or its user.`
    if (!(await dialogue.confirm(`${loss} Continue?`, false, { option: 'revokePrivileges' }))) {
      return failed(`No privileges were changed. Give the watchdog a dedicated user with --token-id.`, 'no')
    }
  }
  const sent = await sendAll(admin.call, plan.grants)
  return sent.ok ? { ok: true, plan } : sent
}

/**
 * Grants the token of each changed cluster the privileges that its features need. Returns the revocations that the user
 * has agreed to. The caller must not run them until the new configuration is in effect, because the old configuration
 * may still need the privileges.
 */
export async function settlePrivileges(session: Session, before: Configuration): Promise<(() => Promise<void>)[]> {
  const revocations: (() => Promise<void>)[] = []
  for (const cluster of configuredClusters(session.configuration())) {
    const name = cluster.settings.cluster
    const earlier = configuredClusters(before).find(({ settings }) => settings.cluster === name)
    if (!session.visitedClusters.has(name) && isDeepStrictEqual(earlier?.features, cluster.features)) continue
    const revoke = await settleCluster(session, cluster)
    if (revoke !== undefined) revocations.push(revoke)
  }
  return revocations
}

/** The token or user of a cluster, with what is needed to check and change its privileges. */
type Holder = {
  readonly cluster: string
  readonly id: string
  readonly features: readonly ProxmoxFeature[]
  readonly major: number
  readonly endpoint: TrustedEndpoint
  /** Returns the privileges that the token or user currently lacks. */
  readonly missing: () => Promise<readonly string[]>
}

async function settleCluster(session: Session, cluster: ConfiguredCluster): Promise<(() => Promise<void>) | undefined> {
  const { dialogue, options } = session
  const { settings, features } = cluster
  const id = settings.auth.kind === 'token' ? settings.auth.id : settings.auth.username
  const node = await firstAnsweringNode(session, cluster)
  if (node === undefined) {
    const remedy = `Run \`${session.command('setup proxmox')}\` when it is back.`
    dialogue.say(
      'warning',
      `Cluster ${settings.cluster} is not responding, so the privileges of ${id} were not checked. ${remedy}`,
    )
    return undefined
  }
  const missing = async () => {
    const read = await readMissingPrivileges(callerOf(node.endpoint, settings.auth), features, node.major)
    if (!read.ok) throw new SetupStopped('unavailable', read.sentence)
    return read.missing
  }
  const { plan } = await session.attempt(() =>
    grant(session, { ...node, cluster: settings.cluster, id, features, missing }),
  )
  const admin = session.administrators.get(settings.cluster)
  if (admin === undefined || plan === undefined || plan.surplus.length === 0) return undefined
  const surplus = `This watchdog does not need ${list(plan.surplus)}, but another watchdog that uses the same roles might.`
  if (
    !(options.revokePrivileges ?? (await dialogue.confirm(`${surplus} Revoke them?`, false, { unattended: false })))
  ) {
    if (!dialogue.canAsk) dialogue.say('warning', `${surplus} To revoke them, pass --revoke-privileges.`)
    return undefined
  }
  return async () => {
    const sent = await sendAll(admin.call, plan.revocations)
    dialogue.say(sent.ok ? 'good' : 'warning', sent.ok ? `Revoked ${list(plan.surplus)}.` : sent.sentence)
  }
}

/**
 * Makes one attempt to grant the missing privileges. The result includes a plan only if the roles were read with an
 * administrator's login.
 */
async function grant(session: Session, holder: Holder): Promise<Attempt<{ plan?: AccessPlan }>> {
  const { dialogue, options, administrators } = session
  const { cluster, id, features, major } = holder
  const missing = await holder.missing()
  let admin = administrators.get(cluster)
  if (admin === undefined) {
    if (missing.length === 0 && options.revokePrivileges !== true) return { ok: true }
    const lack = `${id} still needs ${list(missing)}.`
    const way = missing.length === 0 ? 'login' : await chooseWayToGrant(session, lack)
    if (way === 'later') return postponeGrant(session, holder, lack)
    if (way === 'commands') return grantByHand(session, holder)
    const question = { option: 'admin', initial: DEFAULT_ADMINISTRATOR, unattended: DEFAULT_ADMINISTRATOR } as const
    const login = await logIn(session, holder.endpoint, await dialogue.text('Administrator', question))
    if (!login.ok) return login
    admin = login.admin
  }
  // A token that the user configured differently is left unchanged as long as its privileges are sufficient.
  if (missing.length === 0 && !(await usesOwnRoles(admin, id, features, major))) return { ok: true }
  const granted = await grantAsAdministrator(session, admin, id, features, major)
  if (!granted.ok) {
    administrators.delete(cluster)
    return granted
  }
  administrators.set(cluster, admin)
  const still = await holder.missing()
  if (still.length > 0) {
    dialogue.say(
      'warning',
      `${id} still lacks ${list(still)}. Look for an entry that overrides its roles under Datacenter > Permissions.`,
    )
  } else if (missing.length > 0) dialogue.say('good', `Granted ${list(missing)} to ${id}.`)
  return granted
}

function postponeGrant(session: Session, { id, major }: Holder, lack: string): Attempt {
  const [user, token] = id.split('!')
  if (session.options.grantLater === true) {
    session.dialogue.say('plain', `${lack} The features that need them will work once they are granted.`)
    return { ok: true }
  }
  session.dialogue.say('warning', `${lack} The features that need them will not work until you grant them.`)
  const role = `proxmox role --user ${user} ${token === undefined ? '--no-token' : `--token ${token}`} --pve ${major}`
  session.nextCommands.set(role, 'prints the commands that grant the missing privileges')
  return { ok: true }
}

async function grantByHand({ dialogue }: Session, holder: Holder): Promise<Attempt> {
  dialogue.say('plain', 'Run these commands as root on a node:')
  dialogue.say('copy', commandsThatOnlyAdd(holder.id, holder.features, holder.major))
  await dialogue.text('Press Enter when you have run them')
  return (await holder.missing()).length === 0 ? { ok: true } : failed('Some privileges are still missing.')
}

/**
 * Returns the commands of `proxmox role`, changed so that an existing role keeps its privileges. The comments and the
 * listing at the end are left out, because they would push the secret of a new token off the screen.
 */
export function commandsThatOnlyAdd(id: string, features: readonly ProxmoxFeature[], major: number): string {
  const [user = '', token] = id.split('!')
  return roleCommands({ features, user, token, major })
    .filter((line) => /^\s*pveum/.test(line) && !/^pveum user (?:token )?permissions/.test(line))
    .map((line) => (line.includes('pveum role modify') ? `${line} --append 1` : line))
    .join('\n')
}

async function usesOwnRoles(admin: AdminSession, id: string, features: readonly ProxmoxFeature[], major: number) {
  const read = await readAccessState(admin.call)
  return read.ok && planAccess(read.state, id, rolesFor({ features, major })).grants.length === 0
}

async function chooseWayToGrant({ dialogue, options }: Session, lack: string) {
  if (dialogue.has('passwordFile')) return 'login'
  if (options.grantLater === true) return 'later'
  if (!dialogue.canAsk) {
    throw new SetupStopped(
      'usage',
      `${lack} Pass an administrator’s password with --password-file, or pass --grant-later.`,
    )
  }
  dialogue.say('plain', lack)
  return dialogue.select('A token cannot grant itself privileges. How do you want to grant them?', [
    { value: 'login', label: 'Log in once as an administrator' },
    { value: 'commands', label: 'Show the commands to run on a node' },
    { value: 'later', label: 'Later' },
  ])
}

async function firstAnsweringNode(session: Session, { settings }: ConfiguredCluster) {
  for (const { url, tls = settings.tls } of settings.endpoints) {
    const endpoint = { url, tls }
    const call = callerOf(endpoint, settings.auth)
    if (!(await call({ method: 'GET', path: '/version' })).ok) continue
    const read = await surveyCluster(session.administrators.get(settings.cluster)?.call ?? call)
    if (read.ok) return { endpoint, major: read.survey.major }
  }
  return undefined
}
