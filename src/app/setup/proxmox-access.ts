import type { ApiCaller } from '../../clients/proxmox/admin-session.ts'
import type { ApiRequest } from '../../clients/proxmox/api/request.ts'
import { readPermissions } from '../../clients/proxmox/reading/permissions.ts'
import type { ProxmoxFeature } from '../../core/audit/access/features.ts'
import { missingPrivilegesFor } from '../../core/audit/access/missing.ts'
import type { Role } from '../../core/audit/access/role-commands.ts'
import { flag, maybeText, type Row, row, rows, text } from '../../core/loose.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'

const COMMENT = 'proxmox-watchdog'
const OWN_ROLE = /^ProxmoxWatchdog(?:View|Nodes|Guests|Storages|Ha)$/

/** The users, roles and ACL entries of a cluster, as an administrator sees them. */
export type AccessState = {
  readonly users: readonly Row[]
  readonly roles: readonly Row[]
  readonly acl: readonly Row[]
}

export async function readAccessState(admin: ApiCaller): Promise<Result<{ state: AccessState }, CodedFailure>> {
  const lists: (readonly Row[])[] = []
  for (const [path, params] of [['/access/users', { full: true }], ['/access/roles'], ['/access/acl']] as const) {
    const answer = await admin({ method: 'GET', path, params })
    if (!answer.ok) return answer
    lists.push(rows(answer.data) ?? [])
  }
  const [users = [], roles = [], acl = []] = lists
  return { ok: true, state: { users, roles, acl } }
}

export function hasToken({ users }: AccessState, id: string): boolean {
  const [user, name] = id.split('!')
  return rows(users.find(({ userid }) => userid === user)?.tokens)?.some(({ tokenid }) => tokenid === name) === true
}

/** Creates a token with separate privileges, and its user if needed. An existing token is deleted only with `replace`. */
export async function createToken(
  admin: ApiCaller,
  state: AccessState,
  id: string,
  replace: boolean,
): Promise<Result<{ secret: string }, CodedFailure>> {
  const [userid = '', tokenid = ''] = id.split('!')
  const path = '/access/users/{userid}/token/{tokenid}'
  const before: ApiRequest[] = []
  if (!state.users.some((user) => user.userid === userid)) {
    before.push({ method: 'POST', path: '/access/users', params: { userid, comment: COMMENT } })
  }
  if (replace) before.push({ method: 'DELETE', path, params: { userid, tokenid } })
  const prepared = await sendAll(admin, before)
  if (!prepared.ok) return prepared
  const created = await admin({ method: 'POST', path, params: { userid, tokenid, privsep: true, comment: COMMENT } })
  if (!created.ok) return created
  const secret = maybeText(row(created.data)?.value)
  return secret ? { ok: true, secret } : failure('malformed-answer', `Proxmox returned no secret for the token ${id}.`)
}

export async function sendAll(
  admin: ApiCaller,
  requests: readonly ApiRequest[],
): Promise<Result<unknown, CodedFailure>> {
  for (const request of requests) {
    const answer = await admin(request)
    if (!answer.ok) return answer
  }
  return { ok: true }
}

export type AccessPlan = {
  /** The API calls that grant the missing access. They only modify the watchdog's own roles. */
  readonly grants: readonly ApiRequest[]
  /**
   * The inherited roles of the user or token that `grants` would override. An ACL entry takes precedence over the
   * entries for parent paths and for groups.
   */
  readonly overridden: readonly string[]
  /** The privileges in the watchdog's own roles that no feature needs, and the calls that remove them. */
  readonly surplus: readonly string[]
  readonly revocations: readonly ApiRequest[]
}

/** Compares the access of `id`, which is a token or a user, with the roles that it should have. */
export function planAccess(state: AccessState, id: string, wanted: readonly Role[]): AccessPlan {
  const [user = '', token] = id.split('!')
  const holders = token === undefined ? [user] : [user, id]
  const entries = state.acl.filter(({ ugid }) => holders.includes(text(ugid)))
  const privilegesOf = (name: unknown) => {
    const role = state.roles.find(({ roleid }) => roleid === name)
    return role && text(role.privs).split(',').filter(Boolean)
  }
  const aclChange = (path: string, roles: string, holder: string, more: ApiRequest['params']): ApiRequest => {
    const params = { path, roles, [holder === user ? 'users' : 'tokens']: holder, ...more }
    return { method: 'PUT', path: '/access/acl', params }
  }
  const grants: ApiRequest[] = []
  const revocations: ApiRequest[] = []
  const surplus = new Set<string>()
  const overridden = new Set<string>()
  const groups = text(state.users.find(({ userid }) => userid === user)?.groups).split(',')

  for (const { name: roleid, path, privileges, propagate } of wanted) {
    const [held, privs] = [privilegesOf(roleid), privileges.join(',')]
    const change = { method: 'PUT', path: '/access/roles/{roleid}' } as const
    if (held === undefined) grants.push({ method: 'POST', path: '/access/roles', params: { roleid, privs } })
    else if (privileges.some((each) => !held.includes(each))) {
      grants.push({ ...change, params: { roleid, privs, append: true } })
    }
    const extra = held?.filter((each) => !privileges.includes(each)) ?? []
    for (const privilege of extra) surplus.add(`${privilege} on ${path}`)
    if (extra.length > 0) revocations.push({ ...change, params: { roleid, privs } })

    for (const holder of holders) {
      const here = entries.filter((entry) => entry.ugid === holder && entry.path === path)
      if (here.some((entry) => entry.roleid === roleid && (flag(entry.propagate) || !propagate))) continue
      grants.push(aclChange(path, roleid, holder, { propagate }))
      if (here.length > 0) continue
      for (const entry of state.acl) {
        const isOfGroup = entry.type === 'group' && holder === user && groups.includes(text(entry.ugid))
        const reaches = entry.path === path || (entry.path === '/' && flag(entry.propagate))
        const isOwn = OWN_ROLE.test(text(entry.roleid))
        if ((isOfGroup || entry.ugid === holder) && reaches && !isOwn) overridden.add(`${entry.roleid} on ${path}`)
      }
    }
  }
  for (const { path, roleid, ugid } of entries) {
    if (!OWN_ROLE.test(text(roleid)) || wanted.some(({ name }) => name === roleid)) continue
    const needed = wanted.flatMap((role) => (role.path === '/' ? role.privileges : []))
    for (const each of privilegesOf(roleid) ?? []) if (!needed.includes(each)) surplus.add(`${each} on ${path}`)
    revocations.push(aclChange(text(path), text(roleid), text(ugid), { delete: true }))
  }
  return { grants, overridden: [...overridden], surplus: [...surplus], revocations }
}

/** Returns the privileges that the features require and the caller lacks, such as `VM.Migrate on /vms`. */
export async function readMissingPrivileges(
  call: ApiCaller,
  features: readonly ProxmoxFeature[],
  major: number,
): Promise<Result<{ missing: readonly string[] }, CodedFailure>> {
  const answer = await call({ method: 'GET', path: '/access/permissions' })
  if (!answer.ok) return answer
  const permissions = readPermissions(answer.data) ?? {}
  const missing = features.flatMap((feature) => missingPrivilegesFor(feature, permissions, major))
  return { ok: true, missing: [...new Set(missing.map(({ path, privilege }) => `${privilege} on ${path}`))] }
}

/**
 * Finds a token in pasted text: the bare secret, `USER!NAME=SECRET`, or the table or JSON that `pveum user token add`
 * prints.
 */
export function parseToken(pasted: string): { readonly id?: string; readonly secret: string } | undefined {
  const [secret] = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/i.exec(pasted) ?? []
  const [id] = /[\w.-]+@[A-Za-z][\w.-]*![A-Za-z][\w.-]*/.exec(pasted) ?? []
  return secret === undefined ? undefined : { id, secret }
}
