import { isDeepStrictEqual } from 'node:util'
import { type ConfiguredCluster, configuredClusters } from '../../app/proxmox/configured.ts'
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

/** Adds the roles that the features need. It takes nothing away without asking. */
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
    if (!(await dialogue.confirm(`${loss} Go on?`, false, { option: 'revokePrivileges' }))) {
      return failed(`No privileges were changed. Give the watchdog a user of its own with --token-id.`, 'no')
    }
  }
  const sent = await sendAll(admin.call, plan.grants)
  return sent.ok ? { ok: true, plan } : sent
}

/**
 * Gives the token of each changed cluster the privileges that its features need. Returns the revocations that the user
 * has agreed to. They must wait until the new configuration is in effect, because the old one may need the privileges.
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

async function settleCluster(session: Session, cluster: ConfiguredCluster): Promise<(() => Promise<void>) | undefined> {
  const { dialogue, options } = session
  const { settings, features } = cluster
  const id = settings.auth.kind === 'token' ? settings.auth.id : settings.auth.username
  const node = await firstAnsweringNode(session, cluster)
  if (node === undefined) {
    const remedy = `Run \`${session.command('setup proxmox')}\` when it is back.`
    dialogue.say(
      'warning',
      `Cluster ${settings.cluster} does not respond, so the privileges of ${id} were not checked. ${remedy}`,
    )
    return undefined
  }
  const { endpoint, major } = node
  const [user = '', token] = id.split('!')
  let admin = session.administrators.get(settings.cluster)
  const { plan } = await session.attempt<{ plan?: AccessPlan }>(async () => {
    const read = await readMissingPrivileges(callerOf(endpoint, settings.auth), features, major)
    if (!read.ok) throw new SetupStopped('unavailable', read.sentence)
    const isComplete = read.missing.length === 0
    // A token that its owner has set up in another way is left alone as long as it is sufficient.
    if (isComplete && (admin === undefined || !(await usesOwnRoles(admin, id, features, major)))) return { ok: true }
    if (admin === undefined) {
      const lack = `${id} still needs ${list(read.missing)}.`
      const way = await chooseWayToGrant(session, lack)
      if (way === 'later') {
        const role = `proxmox role --user ${user} ${token === undefined ? '--no-token' : `--token ${token}`} --pve ${major}`
        dialogue.say('warning', `${lack} The features that need them will not work until you grant them.`)
        if (options.grantLater !== true)
          session.nextCommands.set(role, 'prints the commands that grant the missing privileges')
        return { ok: true }
      }
      if (way === 'commands') {
        dialogue.say('plain', 'Run these commands as root on a node:')
        const commands = roleCommands({ features, user, token, major }).filter((line) =>
          /^pveum (?:role|acl)/.test(line),
        )
        dialogue.say('copy', commands.join('\n'))
        await dialogue.text('Press Enter when you have run them')
        const again = await readMissingPrivileges(callerOf(endpoint, settings.auth), features, major)
        return again.ok && again.missing.length === 0 ? { ok: true } : failed('Some privileges are still missing.')
      }
      const name = await dialogue.text('Administrator', {
        option: 'admin',
        initial: DEFAULT_ADMINISTRATOR,
        unattended: DEFAULT_ADMINISTRATOR,
      })
      const login = await logIn(session, endpoint, name)
      if (!login.ok) return login
      admin = login.admin
    }
    const granted = await grantAsAdministrator(session, admin, id, features, major)
    if (!granted.ok) admin = undefined
    else if (!isComplete) dialogue.say('good', `Granted ${id} ${list(read.missing)}.`)
    return granted
  })
  if (admin === undefined || plan === undefined || plan.surplus.length === 0) return undefined
  const { call } = admin
  const surplus = `No feature of this watchdog needs ${list(plan.surplus)}, but another watchdog with the same roles may.`
  const isAgreed =
    options.revokePrivileges ?? (await dialogue.confirm(`${surplus} Revoke that?`, false, { unattended: false }))
  if (!isAgreed) {
    if (!dialogue.canAsk) dialogue.say('warning', `${surplus} --revoke-privileges takes that away.`)
    return undefined
  }
  return async () => {
    const sent = await sendAll(call, plan.revocations)
    dialogue.say(sent.ok ? 'good' : 'warning', sent.ok ? `Revoked ${list(plan.surplus)}.` : sent.sentence)
  }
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
  return dialogue.select('A token cannot grant itself privileges. How should it get them?', [
    { value: 'login', label: 'Log in once as an administrator' },
    { value: 'commands', label: 'Show the commands, to run on a node' },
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
