import type { ApiCaller } from '../../clients/proxmox/admin-session.ts'
import type { ApiRequest } from '../../clients/proxmox/api/request.ts'
import { readPermissions } from '../../clients/proxmox/reading/permissions.ts'
import type { ProxmoxFeature } from '../../core/audit/access/features.ts'
import { findMissingPrivileges } from '../../core/audit/access/privileges.ts'
import type { ProxmoxRole } from '../../core/audit/access/role-commands.ts'
import { chooseTokenLifetimeS } from '../../core/audit/access/token-policy.ts'
import { asBoolean, asRow, asRows, asText, maybeNumber, maybeText, type Row } from '../../core/lenient-parse.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'

const ACCOUNT_COMMENT = 'proxmox-watchdog'
const ROOT_USER = 'root@pam'
const TOKEN_PATH = '/access/users/{userid}/token/{tokenid}'
const WATCHDOG_ROLE_PATTERN = /^ProxmoxWatchdog(?:View|Nodes|Guests|Storages|Ha)$/

/** The users, roles and ACL entries of a cluster, as an administrator sees them. */
export type AccessState = {
  readonly users: readonly Row[]
  readonly roles: readonly Row[]
  readonly acl: readonly Row[]
}

export async function readAccessState(admin: ApiCaller): Promise<Result<{ state: AccessState }, CodedFailure>> {
  const lists: (readonly Row[])[] = []
  for (const [path, params] of [['/access/users', { full: true }], ['/access/roles'], ['/access/acl']] as const) {
    const response = await admin({ method: 'GET', path, params })
    if (!response.ok) return response
    lists.push(asRows(response.data) ?? [])
  }
  const [users = [], roles = [], acl = []] = lists
  return { ok: true, state: { users, roles, acl } }
}

export function listTokenIds({ users }: AccessState, user: string): string[] {
  const tokens = asRows(users.find(({ userid }) => userid === user)?.tokens) ?? []
  return tokens.map(({ tokenid }) => `${user}!${asText(tokenid)}`)
}

export function hasToken(state: AccessState, id: string): boolean {
  const [user = ''] = id.split('!')
  return listTokenIds(state, user).includes(id)
}

/** What else can be removed from Proxmox together with the watchdog's token or login. */
export type AccessRemoval = {
  /** The user's other tokens. They are limited to the user's permissions, so the user keeps those. */
  readonly otherTokens: readonly string[]
  /** Whether the user has the comment that `setup`, the installer and `proxmox role` give to one that they create. */
  readonly isOwnUser: boolean
  /** The user's ACL entries with the watchdog's roles, unless another token needs them. */
  readonly entries: readonly { readonly path: string; readonly role: string }[]
  /** The watchdog's roles that nobody has afterwards. */
  readonly unusedRoles: readonly string[]
}

/** Returns undefined if `state` may be incomplete. Proxmox lists all users and ACL entries only with Sys.Audit. */
export function planAccessRemoval(state: AccessState, id: string): AccessRemoval | undefined {
  const [user = ''] = id.split('!')
  const account = state.users.find(({ userid }) => userid === user)
  if (account === undefined || state.acl.length === 0) return undefined
  const otherTokens = listTokenIds(state, user).filter((token) => token !== id)
  const isLeaving = (principal: unknown) => (principal === user ? otherTokens.length === 0 : principal === id)
  const ownEntries = state.acl.filter(({ roleid }) => WATCHDOG_ROLE_PATTERN.test(asText(roleid)))
  const { removed = [], kept = [] } = Object.groupBy(ownEntries, ({ ugid }) => (isLeaving(ugid) ? 'removed' : 'kept'))
  return {
    otherTokens,
    isOwnUser: user !== ROOT_USER && account.comment === ACCOUNT_COMMENT,
    entries: removed
      .filter(({ ugid }) => ugid === user)
      .map(({ path, roleid }) => ({ path: asText(path), role: asText(roleid) })),
    unusedRoles: state.roles
      .map(({ roleid }) => asText(roleid))
      .filter((role) => WATCHDOG_ROLE_PATTERN.test(role) && !kept.some(({ roleid }) => roleid === role))
      .sort(),
  }
}

/**
 * Returns the expiry for a new token in Unix seconds, or undefined unless the cluster's token policy requires one. `node`
 * is the node that `admin` talks to, which checks the expiry by its own clock.
 */
export async function chooseTokenExpiry(admin: ApiCaller, node: string | undefined): Promise<number | undefined> {
  // Most clusters have no policy, so a failure here does not end setup. If there is one, Proxmox's refusal names it.
  const options = await admin({ method: 'GET', path: '/cluster/options' })
  const lifetimeS = options.ok ? chooseTokenLifetimeS(options.data) : undefined
  if (lifetimeS === undefined) return undefined
  const clock =
    node === undefined ? undefined : await admin({ method: 'GET', path: '/nodes/{node}/time', params: { node } })
  const nodeTimeS = clock?.ok ? maybeNumber(asRow(clock.data)?.time) : undefined
  return (nodeTimeS ?? Math.floor(Date.now() / 1000)) + lifetimeS
}

/** Creates an API token with privilege separation, and creates its user if needed. `expireS` is in Unix seconds. */
export async function createToken(
  admin: ApiCaller,
  state: AccessState,
  id: string,
  expireS: number | undefined,
): Promise<Result<{ secret: string }, CodedFailure>> {
  const [userid = '', tokenid = ''] = id.split('!')
  if (!state.users.some((user) => user.userid === userid)) {
    const added = await admin({ method: 'POST', path: '/access/users', params: { userid, comment: ACCOUNT_COMMENT } })
    if (!added.ok) return added
  }
  const created = await admin({
    method: 'POST',
    path: TOKEN_PATH,
    params: { userid, tokenid, privsep: true, expire: expireS, comment: ACCOUNT_COMMENT },
  })
  if (!created.ok) return created
  const secret = maybeText(asRow(created.data)?.value)
  return secret ? { ok: true, secret } : failure('malformed-answer', `Proxmox returned no secret for the token ${id}.`)
}

/**
 * Deletes an API token, if it exists. Its ACL entries are removed first, because Proxmox would keep them and warn about
 * them at every command.
 */
export async function deleteToken(admin: ApiCaller, id: string): Promise<Result<unknown, CodedFailure>> {
  const result = await readAccessState(admin)
  if (!result.ok || !hasToken(result.state, id)) return result
  const [userid = '', tokenid = ''] = id.split('!')
  // A failure is ignored, because a leaked token must be deleted in any case.
  for (const { path, roleid } of result.state.acl.filter(({ ugid }) => ugid === id)) {
    const params = { path: asText(path), roles: asText(roleid), tokens: id, delete: true }
    await admin({ method: 'PUT', path: '/access/acl', params })
  }
  return admin({ method: 'DELETE', path: TOKEN_PATH, params: { userid, tokenid } })
}

/** Gives the token `to` the ACL entries of the token `from`, and returns how many there are. */
export async function copyTokenRoles(
  admin: ApiCaller,
  from: string,
  to: string,
): Promise<Result<{ count: number }, CodedFailure>> {
  const result = await readAccessState(admin)
  if (!result.ok) return result
  const requests = result.state.acl
    .filter(({ ugid }) => ugid === from)
    .map(({ path, roleid, propagate }): ApiRequest => {
      const params = { path: asText(path), roles: asText(roleid), tokens: to, propagate: asBoolean(propagate) }
      return { method: 'PUT', path: '/access/acl', params }
    })
  const sent = await sendAllRequests(admin, requests)
  return sent.ok ? { ok: true, count: requests.length } : sent
}

export async function sendAllRequests(
  admin: ApiCaller,
  requests: readonly ApiRequest[],
): Promise<Result<unknown, CodedFailure>> {
  for (const request of requests) {
    const response = await admin(request)
    if (!response.ok) return response
  }
  return { ok: true }
}

export type AccessPlan = {
  /** The API calls that grant the missing access. They only modify the watchdog's own roles. */
  readonly grants: readonly ApiRequest[]
  /**
   * The inherited roles that the user or token would lose if `grants` were applied. In Proxmox, an ACL entry overrides
   * the roles inherited from parent paths and groups.
   */
  readonly overriddenRoles: readonly string[]
  /** Privileges in the watchdog's roles that no feature needs. The API calls in `revocations` remove them. */
  readonly unneededPrivileges: readonly string[]
  readonly revocations: readonly ApiRequest[]
}

/** Returns the changes needed to give a user or token (`id`) the desired roles. */
export function planAccess(state: AccessState, id: string, desiredRoles: readonly ProxmoxRole[]): AccessPlan {
  const [user = '', token] = id.split('!')
  const principals = token === undefined ? [user] : [user, id]
  const entries = state.acl.filter(({ ugid }) => principals.includes(asText(ugid)))
  const getRolePrivileges = (name: unknown) => {
    const role = state.roles.find(({ roleid }) => roleid === name)
    return role && asText(role.privs).split(',').filter(Boolean)
  }
  const aclChange = (path: string, roles: string, principal: string, extraParams: ApiRequest['params']): ApiRequest => {
    const params = { path, roles, [principal === user ? 'users' : 'tokens']: principal, ...extraParams }
    return { method: 'PUT', path: '/access/acl', params }
  }
  const grants: ApiRequest[] = []
  const revocations: ApiRequest[] = []
  const surplus = new Set<string>()
  const overridden = new Set<string>()
  const groups = asText(state.users.find(({ userid }) => userid === user)?.groups).split(',')

  for (const { name: roleid, path, privileges, propagate } of desiredRoles) {
    const [currentPrivileges, privs] = [getRolePrivileges(roleid), privileges.join(',')]
    const change = { method: 'PUT', path: '/access/roles/{roleid}' } as const
    if (currentPrivileges === undefined)
      grants.push({ method: 'POST', path: '/access/roles', params: { roleid, privs } })
    else if (privileges.some((priv) => !currentPrivileges.includes(priv))) {
      grants.push({ ...change, params: { roleid, privs, append: true } })
    }
    const extraPrivileges = currentPrivileges?.filter((priv) => !privileges.includes(priv)) ?? []
    for (const privilege of extraPrivileges) surplus.add(`${privilege} on ${path}`)
    if (extraPrivileges.length > 0) revocations.push({ ...change, params: { roleid, privs } })

    for (const principal of principals) {
      const entriesAtPath = entries.filter((entry) => entry.ugid === principal && entry.path === path)
      if (entriesAtPath.some((entry) => entry.roleid === roleid && (asBoolean(entry.propagate) || !propagate))) continue
      grants.push(aclChange(path, roleid, principal, { propagate }))
      if (entriesAtPath.length > 0) continue
      for (const entry of state.acl) {
        const isGroupEntry = entry.type === 'group' && principal === user && groups.includes(asText(entry.ugid))
        const appliesToPath = entry.path === path || (entry.path === '/' && asBoolean(entry.propagate))
        const isWatchdogRole = WATCHDOG_ROLE_PATTERN.test(asText(entry.roleid))
        if ((isGroupEntry || entry.ugid === principal) && appliesToPath && !isWatchdogRole)
          overridden.add(`${entry.roleid} on ${path}`)
      }
    }
  }
  for (const { path, roleid, ugid } of entries) {
    if (!WATCHDOG_ROLE_PATTERN.test(asText(roleid)) || desiredRoles.some(({ name }) => name === roleid)) continue
    const rootPrivileges = desiredRoles.flatMap((role) => (role.path === '/' ? role.privileges : []))
    for (const priv of getRolePrivileges(roleid) ?? [])
      if (!rootPrivileges.includes(priv)) surplus.add(`${priv} on ${path}`)
    revocations.push(aclChange(asText(path), asText(roleid), asText(ugid), { delete: true }))
  }
  return { grants, overriddenRoles: [...overridden], unneededPrivileges: [...surplus], revocations }
}

/** Limits the revocations of a plan to the role on `/vms`. */
export function limitRevocationsToGuests(plan: AccessPlan): AccessPlan {
  return {
    ...plan,
    unneededPrivileges: plan.unneededPrivileges.filter((privilege) => privilege.endsWith(' on /vms')),
    revocations: plan.revocations.filter(({ params }) => (params?.roleid ?? params?.roles) === 'ProxmoxWatchdogGuests'),
  }
}

/** Returns the missing privileges for the given features, such as `VM.Migrate on /vms`. */
export async function readMissingPrivileges(
  call: ApiCaller,
  features: readonly ProxmoxFeature[],
  major: number,
): Promise<Result<{ missing: readonly string[] }, CodedFailure>> {
  const response = await call({ method: 'GET', path: '/access/permissions' })
  if (!response.ok) return response
  const permissions = readPermissions(response.data) ?? {}
  const missing = features.flatMap((feature) => findMissingPrivileges(feature, permissions, major))
  return { ok: true, missing: [...new Set(missing.map(({ path, privilege }) => `${privilege} on ${path}`))] }
}

/**
 * Finds a token in pasted text: the bare secret, `USER!NAME=SECRET`, or the table or JSON that `pveum user token add`
 * prints.
 */
export function parseToken(input: string): { readonly id?: string; readonly secret: string } | undefined {
  const [secret] = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/i.exec(input) ?? []
  const [id] = /[\w.-]+@[A-Za-z][\w.-]*![A-Za-z][\w.-]*/.exec(input) ?? []
  return secret === undefined ? undefined : { id, secret }
}
