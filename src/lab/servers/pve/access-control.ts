import { randomUUID } from 'node:crypto'
import type { ProxmoxVersion } from '../../world/index.ts'
import { type AccountDirectory, type Caller, checkPermission, hasPrivilege } from './auth.ts'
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

/** `token-policy` of datacenter.cfg, as `GET /cluster/options` returns it. `max-lifetime` is in seconds. */
export type TokenPolicy = {
  readonly 'require-expiry'?: 0 | 1
  readonly 'max-lifetime'?: number
  readonly 'require-privilege-separation'?: 0 | 1
}

/** `expire` is in Unix seconds. A token never expires if it is 0 or missing. */
type Token = { secret: string; privsep: boolean; expire?: number }
type User = { readonly password?: string; readonly comment?: string; readonly tokens: Map<string, Token> }
type AclEntry = { path: string; type: 'user' | 'token'; ugid: string; roleid: string; propagate: 0 | 1 }
type Operation = {
  /** The names of the parameters. Optional ones end with `?`. */
  readonly parameterNames: readonly string[]
  readonly requiredPrivilege?: readonly [path: string, privilege: string]
  readonly run: (params: ApiParameters, version: ProxmoxVersion, caller: Caller) => unknown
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
  /** Applies to new tokens only. Existing ones stay valid. */
  tokenPolicy: TokenPolicy | undefined
  #hasRecoveryKey = true
  readonly #nowS: () => number

  constructor(nowS: () => number) {
    this.#nowS = nowS
  }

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
    if (token === undefined) return undefined
    const { secret, privsep, expire } = token
    return { secret, expire, grants: this.#computeGrants(privsep ? [user, id] : [user]) }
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
    return operation.run(params, version, caller) ?? null
  }

  #operations(id: string, name: string): Readonly<Record<string, Operation>> {
    const modifyUsers = ['/access/groups', 'User.Modify'] as const
    const modifyRoles = ['/access', 'Sys.Modify'] as const
    return {
      'GET users': {
        parameterNames: ['full?', 'enabled?'],
        run: ({ full }, _version, caller) =>
          [...this.users]
            .filter(([userid]) => maySeeUser(caller, userid))
            .map(([userid, { comment, tokens }]) => ({
              userid,
              comment,
              enable: 1,
              expire: 0,
              ...(full === '1' ? { groups: '', tokens: tokens.size === 0 ? null : listTokens(tokens) } : {}),
            })),
      },
      'POST users': {
        parameterNames: ['userid', 'comment?'],
        requiredPrivilege: modifyUsers,
        run: ({ userid = '', comment }) => {
          if (this.users.has(userid)) throw new PveHttpError(500, `create user failed: user '${userid}' already exists`)
          this.users.set(userid, { comment, tokens: new Map() })
        },
      },
      'POST users {id} token {name}': {
        parameterNames: ['privsep?', 'comment?', 'expire?'],
        requiredPrivilege: modifyUsers,
        run: ({ privsep = '1', expire }) => {
          if (expire !== undefined && !/^\+?\d+$/.test(expire)) {
            const errors = { expire: `type check ('integer') failed - got '${expire}'` }
            throw new PveHttpError(400, 'Parameter verification failed.', { errors })
          }
          const { tokens } = this.#requireUser(id)
          const errors = { tokenid: 'Token already exists.' }
          if (tokens.has(name)) throw new PveHttpError(400, 'Parameter verification failed.', { errors })
          const token = { secret: randomUUID(), privsep: privsep === '1', expire: Number(expire ?? 0) }
          const violation = findPolicyViolation(this.tokenPolicy ?? {}, token, this.#nowS())
          if (violation !== undefined) throw new PveHttpError(500, `generating token failed: ${violation}`)
          tokens.set(name, token)
          return { 'full-tokenid': `${id}!${name}`, info: { privsep, expire }, value: token.secret }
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
      'GET acl': {
        parameterNames: [],
        run: (_params, _version, caller) =>
          hasPrivilege(caller, '/access', 'Sys.Audit', 'Permissions.Modify') ? this.#listValidAcl() : [],
      },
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
  return [...tokens].map(([tokenid, { privsep, expire = 0 }]) => ({ tokenid, privsep: Number(privsep), expire }))
}

/** Without one of these privileges, a user sees only itself, and a token does not even see its own user. */
function maySeeUser(caller: Caller, userid: string): boolean {
  const isSelf = caller.tokenId === undefined && caller.user === userid
  return isSelf || hasPrivilege(caller, '/access/groups', 'User.Modify', 'Sys.Audit')
}

/** Follows `assert_token_policy` in PVE/AccessControl.pm, which also binds root and accepts a date in the past. */
function findPolicyViolation(policy: TokenPolicy, { privsep, expire = 0 }: Token, nowS: number): string | undefined {
  const maxLifetimeS = policy['max-lifetime']
  if (expire === 0 && (policy['require-expiry'] || maxLifetimeS))
    return 'the datacenter token policy requires an expiration date'
  if (maxLifetimeS && expire > nowS + maxLifetimeS)
    return `the expiration date exceeds the maximum token lifetime of ${maxLifetimeS} seconds set by the datacenter token policy`
  if (policy['require-privilege-separation'] && !privsep)
    return 'the datacenter token policy requires privilege separation'
  return undefined
}

/** Parses a list of privileges. As in Proxmox, a single unknown privilege makes the whole call fail. */
function parsePrivileges(list: string | undefined, version: ProxmoxVersion): readonly string[] {
  const privileges = list?.split(/[,; ]+/) ?? []
  const unsupportedPattern = version.startsWith('9') ? REMOVED_IN_PVE9 : ADDED_IN_PVE9
  const invalid = privileges.find((privilege) => !PRIVILEGES.includes(privilege) || unsupportedPattern.test(privilege))
  if (invalid !== undefined) throw new PveHttpError(500, `invalid privilege '${invalid}'`)
  return privileges
}
