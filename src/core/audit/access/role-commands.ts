import type { RequiredPrivilege } from '../../cluster/sections.ts'
import { shellQuote } from '../../escape.ts'
import {
  FEATURES,
  getRequiredPrivileges,
  listVmMonitorFeatures,
  type ProxmoxFeature,
  ROOT_IN_VMS_WARNING,
} from './features.ts'
import { SET_EXPIRE_COMMAND } from './token-policy.ts'

export type RoleRequest = {
  readonly features: readonly ProxmoxFeature[]
  /** The user, in the form `user@realm`. */
  readonly user: string
  /** The name of the user's token. It is undefined for a user that logs in with a password. */
  readonly token?: string
  /** The major version of Proxmox VE to generate the commands for. */
  readonly major: number
}

export type ProxmoxRole = {
  readonly name: string
  readonly path: string
  readonly privileges: readonly string[]
  /** Whether the role also applies to subpaths. */
  readonly propagate: boolean
  readonly purpose: string
}

/**
 * Returns shell commands that create or update the user, token and roles. The roles grant only what the features need.
 *
 * The commands try `pveum role add` first, and fall back to `pveum role modify` if the role exists. The user and the
 * token get the same roles, because a privilege-separated token is limited to its user's privileges. Proxmox shows the
 * token's secret only once, when the token is created.
 */
export function buildRoleCommands(request: RoleRequest): readonly string[] {
  const { user, token, major } = request
  const roles = buildRoles(request)
  const granteeFlags = `--users ${user}${token === undefined ? '' : ` --tokens '${user}!${token}'`}`
  return [
    `# For: ${request.features.map((feature) => `${feature} (${FEATURES[feature].means})`).join('; ')}.`,
    `# Run as root on one node of the cluster, with Proxmox VE ${major}. It is safe to run again.`,
    ...warnOfVmMonitor(request),
    '',
    ...roles.flatMap(({ name, privileges, purpose }) => {
      const role = `${name} --privs "${privileges.join(',')}"`
      return [`# ${purpose}`, `pveum role add ${role} 2>/dev/null || pveum role modify ${role}`]
    }),
    '',
    ...userCommands(request),
    '',
    ...(token === undefined
      ? []
      : [
          '# Grant each role to both the user and the token, because a token is limited to the privileges of its user.',
        ]),
    ...roles.map(
      ({ name, path, propagate }) =>
        `pveum acl modify ${path} ${granteeFlags} --roles ${name} --propagate ${propagate ? 1 : 0}`,
    ),
    '',
    '# Show the resulting permissions:',
    token === undefined ? `pveum user permissions ${user}` : `pveum user token permissions ${user} ${token}`,
  ]
}

function warnOfVmMonitor({ features, major }: RoleRequest): readonly string[] {
  const causes = listVmMonitorFeatures(features, major)
  if (causes.length === 0) return []
  const others = features.filter((feature) => !causes.includes(feature))
  return [`# ${ROOT_IN_VMS_WARNING}`, `# To create a token without it, pass --features ${others.join(',')}.`]
}

/** Returns the flag to append to `proxmox role`, which asks no node and so cannot tell whether a lone node uses HA. */
export function formatFeaturesFlag(features: readonly ProxmoxFeature[]): string {
  return features.includes('ha-errors') ? ` --features ${features.join(',')}` : ''
}

/**
 * Returns the commands that create the user and token if they are missing. The commands detect a missing user by
 * listing the user's tokens, which fails in that case.
 */
function userCommands({ user, token }: RoleRequest): readonly string[] {
  const addUserCommand = `pveum user token list ${user} >/dev/null 2>&1 || pveum user add ${user} --comment "proxmox-watchdog"`
  if (token === undefined) return ['# Create the user. Set its password with pveum passwd.', addUserCommand]
  return [
    '# Let a new token expire only if the token policy of the datacenter requires it, and then as late as it allows.',
    SET_EXPIRE_COMMAND,
    '# Create a user that cannot log in, and a privilege-separated token. The token secret is shown only once.',
    addUserCommand,
    `pveum user token list ${user} --output-format json | grep -q '"tokenid" *: *"${token}"' ||`,
    `  pveum user token add ${user} ${token} --privsep 1 --comment "proxmox-watchdog" \${expire:+--expire} $expire`,
  ]
}

/**
 * Returns a read-only role for `/`, and a role for each path that needs more privileges. A role on a subpath replaces
 * the inherited role, so it must repeat the read privileges.
 */
export function buildRoles({ features, major }: Pick<RoleRequest, 'features' | 'major'>): readonly ProxmoxRole[] {
  const needs = features.flatMap((feature) => getRequiredPrivileges(feature, major))
  const privilegesAtPath = (path: RequiredPrivilege['path']) =>
    [...new Set(needs.filter((need) => need.path === path).map(({ anyOf }) => anyOf[0] ?? ''))].sort()
  const auditPrivileges = [
    ...privilegesAtPath('/'),
    ...privilegesAtPath('/nodes'),
    ...privilegesAtPath('/vms'),
    ...privilegesAtPath('/storage'),
  ].filter((privilege) => isAuditPrivilege(privilege))
  const roles: ProxmoxRole[] = []
  const addRole = (name: string, path: string, privileges: readonly string[], propagate: boolean, purpose: string) => {
    const uniquePrivileges = [...new Set(privileges)].sort()
    if (uniquePrivileges.length > 0)
      roles.push({ name: `ProxmoxWatchdog${name}`, path, privileges: uniquePrivileges, propagate, purpose })
  }
  addRole('View', '/', [...auditPrivileges, ...optionalPrivileges(major)], true, 'Read-only access to everything.')
  for (const [name, path, why] of SUBTREE_ROLES) {
    const extraPrivileges = privilegesAtPath(path).filter((privilege) => !isAuditPrivilege(privilege))
    if (extraPrivileges.length > 0) addRole(name, path, [...privilegesAtPath(path), ...extraPrivileges], true, why)
  }
  const rootPrivileges = privilegesAtPath('/').filter((privilege) => !isAuditPrivilege(privilege))
  addRole('Ha', '/', rootPrivileges, false, 'For HA only. Not propagated, so it gives no access to the node consoles.')
  return roles
}

/**
 * Returns the privileges that the `what-if` command needs to see bridges and mapped resources. The generated role
 * includes them, but they are not reported as missing if a token lacks them. Resource mappings were added in Proxmox VE
 * 8.
 */
export function optionalPrivileges(major: number): readonly string[] {
  return major < 8 ? ['SDN.Audit'] : ['Mapping.Audit', 'SDN.Audit']
}

const SUBTREE_ROLES = [
  [
    'Nodes',
    '/nodes',
    'Node privileges. This role overrides the inherited role, so it repeats the inherited privileges.',
  ],
  [
    'Guests',
    '/vms',
    'Guest privileges. This role overrides the inherited role, so it repeats the inherited privileges.',
  ],
  [
    'Storages',
    '/storage',
    'Allows starting replication immediately. Before Proxmox VE 9 this privilege also allows removing storages. Without it, replication waits for its schedule.',
  ],
] as const

function isAuditPrivilege(privilege: string): boolean {
  return /^(?:Sys|VM|Datastore)\.Audit$/.test(privilege)
}

/** Reports whether a user name is safe in a shell command. pveum accepts no other names anyway. */
export function isUserName(user: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,60}@[A-Za-z][A-Za-z0-9._-]{1,31}$/.test(user)
}

export function isTokenName(token: string): boolean {
  return /^[A-Za-z][A-Za-z0-9._-]{1,63}$/.test(token)
}

/** Returns the command that deletes a token. Its second half rewrites user.cfg, which drops the token's ACL entries. */
export function formatTokenRemoval(id: string): string {
  const [user, name] = id.split('!').map(shellQuote)
  return `pveum user token remove ${user} ${name} && pveum user modify ${user}`
}
