import { randomUUID } from 'node:crypto'
import type { ProxmoxVersion } from '../../world/index.ts'
import { type AccountDirectory, type Caller, checkPermission } from './auth.ts'
import { PveHttpError } from './http-error.ts'
import { ALL_PRIVILEGES, type ApiToken, type ApiUser, type Grants } from './options.ts'
import { type ApiMethodSchema, type ApiParameters, checkParameters } from './parameters.ts'

/** LAB ONLY: the administrators of the emulated cluster. `LAB_ADMINISTRATOR` uses two-factor authentication. */
export const LAB_ROOT = { name: 'root@pam', password: 'lab-only' } as const
export const LAB_ADMINISTRATOR = {
  name: 'admin@pve',
  password: 'lab-only',
  totp: '123456',
  recoveryKey: '1ab0-ab1e-1ab0-ab1e',
} as const

const ADDED_IN_PVE9 = /^VM\.(?:GuestAgent\.|Replicate)/
const REMOVED_IN_PVE9 = /^VM\.Monitor$/
const PRIVILEGES = [
  ...new Set([
    ...ALL_PRIVILEGES,
    ...['Datastore.AllocateSpace', 'Permissions.Modify', 'Realm.AllocateUser', 'User.Modify'],
    ...['VM.Backup', 'VM.Console', 'VM.GuestAgent.FileRead'],
  ]),
]
/** The paths that `GET /access/permissions` lists even without an ACL entry. */
const DEFAULT_ACL_PATHS = ['/', '/access', '/access/groups', '/nodes', '/pool', '/sdn', '/storage', '/vms']

type User = { readonly password?: string; readonly tokens: Map<string, { secret: string; privsep: boolean }> }
type AclEntry = { path: string; type: 'user' | 'token'; ugid: string; roleid: string; propagate: 0 | 1 }
type Operation = {
  /** The names of the parameters. Optional ones end with `?`. */
  readonly parameterNames: readonly string[]
  readonly requiredPrivilege?: readonly [path: string, privilege: string]
  readonly run: (params: ApiParameters, version: ProxmoxVersion) => unknown
}

/**
 * Stores the emulated cluster's users, roles, ACL entries and tokens, and serves the API calls that change them. Groups
 * and pools are not supported. Based on PVE/API2/{User,Role,ACL}.pm and `roles` in PVE/AccessControl.pm of
 * pve-access-control.
 */
export class AccessControl implements AccountDirectory {
  readonly roles = new Map<string, readonly string[]>([
    ['Administrator', PRIVILEGES],
    ['PVEAuditor', PRIVILEGES.filter((privilege) => privilege.endsWith('.Audit'))],
  ])
  readonly users = new Map<string, User>(
    [LAB_ROOT, LAB_ADMINISTRATOR].map(({ name, password }) => [name, { password, tokens: new Map() }]),
  )
  acl: AclEntry[] = [{ path: '/', type: 'user', ugid: LAB_ADMINISTRATOR.name, roleid: 'Administrator', propagate: 1 }]
  #hasRecoveryKey = true

  user(name: string): ApiUser | undefined {
    const user = this.users.get(name)
    return user && { password: user.password, grants: this.#computeGrants([name]) }
  }

  /**
   * Looks up an API token. A token with privilege separation has only the privileges that are granted to both the token
   * and its user.
   */
  token(id: string): ApiToken | undefined {
    const [user = '', name = ''] = id.split('!')
    const token = this.users.get(user)?.tokens.get(name)
    return token && { secret: token.secret, grants: this.#computeGrants(token.privsep ? [user, id] : [user]) }
  }

  getSecondFactorChallenge(user: string): object | undefined {
    return user === LAB_ADMINISTRATOR.name ? { totp: true, recovery: this.#hasRecoveryKey ? [0] : [] } : undefined
  }

  acceptsSecondFactor(user: string, response: string): boolean {
    if (user !== LAB_ADMINISTRATOR.name) return false
    if (response === `totp:${LAB_ADMINISTRATOR.totp}`) return true
    const isRecovery = this.#hasRecoveryKey && response === `recovery:${LAB_ADMINISTRATOR.recoveryKey}`
    if (isRecovery) this.#hasRecoveryKey = false
    return isRecovery
  }

  /** Handles a request to a path under `/access/`. Returns the response data, or throws to send an error response. */
  serve(verb: string, path: string, params: ApiParameters, caller: Caller, version: ProxmoxVersion): unknown {
    const [kind, id, subresource, name] = path.split('/').slice(2).map(decodeURIComponent)
    const key = [verb, kind, id && '{id}', subresource, name && '{name}'].filter(Boolean).join(' ')
    const operation = this.#operations(id ?? '', name ?? '')[key]
    if (operation === undefined) throw new PveHttpError(501, `Method '${verb} ${path}' not implemented`)
    const { parameterNames, requiredPrivilege } = operation
    if (requiredPrivilege !== undefined)
      checkPermission(['perm', requiredPrivilege[0], [requiredPrivilege[1]]], params, caller)
    const parameters: ApiMethodSchema['parameters'] = Object.fromEntries(
      parameterNames.map((item) => [item.replace('?', ''), { optional: Number(item.endsWith('?')) }]),
    )
    checkParameters(path, { parameters }, params, version)
    // A deleted token's entries stay in user.cfg, and cause warnings, until the next change rewrites that file.
    if (verb !== 'GET') this.acl = this.#listValidAcl()
    return operation.run(params, version) ?? null
  }

  #operations(id: string, name: string): Readonly<Record<string, Operation>> {
    const modifyUsers = ['/access/groups', 'User.Modify'] as const
    const modifyRoles = ['/access', 'Sys.Modify'] as const
    return {
      'GET users': {
        parameterNames: ['full?', 'enabled?'],
        run: ({ full }) =>
          [...this.users].map(([userid, { tokens }]) => ({
            userid,
            enable: 1,
            expire: 0,
            ...(full === '1' ? { groups: '', tokens: tokens.size === 0 ? null : listTokens(tokens) } : {}),
          })),
      },
      'POST users': {
        parameterNames: ['userid', 'comment?'],
        requiredPrivilege: modifyUsers,
        run: ({ userid = '' }) => {
          if (this.users.has(userid)) throw new PveHttpError(500, `create user failed: user '${userid}' already exists`)
          this.users.set(userid, { tokens: new Map() })
        },
      },
      'POST users {id} token {name}': {
        parameterNames: ['privsep?', 'comment?', 'expire?'],
        requiredPrivilege: modifyUsers,
        run: ({ privsep = '1' }) => {
          const { tokens } = this.#requireUser(id)
          const errors = { tokenid: 'Token already exists.' }
          if (tokens.has(name)) throw new PveHttpError(400, 'Parameter verification failed.', { errors })
          const secret = randomUUID()
          tokens.set(name, { secret, privsep: privsep === '1' })
          return { 'full-tokenid': `${id}!${name}`, info: { privsep }, value: secret }
        },
      },
      'DELETE users {id} token {name}': {
        parameterNames: [],
        requiredPrivilege: modifyUsers,
        run: () => {
          const isDeleted = this.#requireUser(id).tokens.delete(name)
          if (!isDeleted) throw new PveHttpError(500, `no such token '${name}' for user '${id}'`)
        },
      },
      'GET roles': {
        parameterNames: [],
        run: () => [...this.roles].map(([roleid, privileges]) => ({ roleid, privs: privileges.toSorted().join(',') })),
      },
      'POST roles': {
        parameterNames: ['roleid', 'privs?'],
        requiredPrivilege: modifyRoles,
        run: ({ roleid = '', privs }, version) => {
          if (this.roles.has(roleid)) throw new PveHttpError(500, `create role failed: role '${roleid}' already exists`)
          this.roles.set(roleid, parsePrivileges(privs, version))
        },
      },
      'PUT roles {id}': {
        parameterNames: ['privs?', 'append?'],
        requiredPrivilege: modifyRoles,
        run: ({ privs, append }, version) => {
          const currentPrivileges = this.roles.get(id)
          if (currentPrivileges === undefined)
            throw new PveHttpError(500, `update role failed: role '${id}' does not exist`)
          this.roles.set(id, [
            ...new Set([...(append === '1' ? currentPrivileges : []), ...parsePrivileges(privs, version)]),
          ])
        },
      },
      'GET acl': { parameterNames: [], run: () => this.#listValidAcl() },
      'PUT acl': {
        parameterNames: ['path', 'roles', 'users?', 'tokens?', 'propagate?', 'delete?'],
        requiredPrivilege: ['{path}', 'Permissions.Modify'],
        run: (params) => this.#updateAcl(params),
      },
    }
  }

  #listValidAcl(): AclEntry[] {
    return this.acl.filter(({ type, ugid }) => type !== 'token' || this.token(ugid) !== undefined)
  }

  #updateAcl({ path = '', roles: roleid = '', users, tokens, propagate, delete: remove }: ApiParameters): void {
    const aclError = (reason: string) => new PveHttpError(500, `ACL update failed: ${reason}`)
    if (!this.roles.has(roleid)) throw aclError(`role '${roleid}' does not exist`)
    if (users !== undefined && !this.users.has(users)) throw aclError(`user '${users}' does not exist`)
    if (tokens !== undefined && this.token(tokens) === undefined) throw aclError(`no such token '${tokens}'`)
    for (const [type, ugid] of [['user', users] as const, ['token', tokens] as const]) {
      if (ugid === undefined) continue
      this.acl = this.acl.filter((entry) => entry.path !== path || entry.ugid !== ugid || entry.roleid !== roleid)
      if (remove !== '1') this.acl.push({ path, type, ugid, roleid, propagate: propagate === '0' ? 0 : 1 })
    }
  }

  #requireUser(name: string): User {
    const user = this.users.get(name)
    if (user === undefined) throw new PveHttpError(500, `no such user ('${name}')`)
    return user
  }

  /** Returns, for each path, the intersection of the privileges of the given users and tokens. */
  #computeGrants(principals: readonly string[]): Grants {
    const paths = new Set([...DEFAULT_ACL_PATHS, ...this.acl.map(({ path }) => path)])
    const grants = [...paths].map((path) => {
      const privilegeLists = principals.map((principal) => this.#resolvePrivileges(principal, path))
      return [path, PRIVILEGES.filter((privilege) => privilegeLists.every((item) => item.includes(privilege)))] as const
    })
    return Object.fromEntries(grants.filter(([, privileges]) => privileges.length > 0))
  }

  /** Returns the privileges of a user or token on `path`. ACL entries on a deeper path override inherited entries. */
  #resolvePrivileges(principal: string, path: string): readonly string[] {
    if (principal === LAB_ROOT.name) return PRIVILEGES
    for (let currentPath = path; ; currentPath = currentPath.slice(0, currentPath.lastIndexOf('/')) || '/') {
      const entries = this.acl.filter(
        (entry) =>
          entry.ugid === principal && entry.path === currentPath && (currentPath === path || entry.propagate === 1),
      )
      if (entries.length > 0 || currentPath === '/')
        return entries.flatMap(({ roleid }) => this.roles.get(roleid) ?? [])
    }
  }
}

function listTokens(tokens: User['tokens']) {
  return [...tokens].map(([tokenid, { privsep }]) => ({ tokenid, privsep: Number(privsep), expire: 0 }))
}

/** Parses a list of privileges. As in Proxmox, a single unknown privilege makes the whole call fail. */
function parsePrivileges(list: string | undefined, version: ProxmoxVersion): readonly string[] {
  const privileges = list?.split(/[,; ]+/) ?? []
  const unsupportedPattern = version.startsWith('9') ? REMOVED_IN_PVE9 : ADDED_IN_PVE9
  const invalid = privileges.find((privilege) => !PRIVILEGES.includes(privilege) || unsupportedPattern.test(privilege))
  if (invalid !== undefined) throw new PveHttpError(500, `invalid privilege '${invalid}'`)
  return privileges
}
