import { FEATURES, type Need, needsOf, type ProxmoxFeature } from './features.ts'

export type RoleRequest = {
  readonly features: readonly ProxmoxFeature[]
  /** `user@realm`. */
  readonly user: string
  /** The name of the token within the user; missing for a user that logs in with a password. */
  readonly token?: string
  /** Of Proxmox VE: 9 unless it is older. */
  readonly major: number
}

type Role = {
  readonly name: string
  readonly path: string
  readonly privileges: readonly string[]
  /** Down the tree. */
  readonly propagate: boolean
  readonly why: string
}

/**
 * Shell lines that make the user, its token and its roles, with the least that the features need, or bring those that are
 * there up to date: `pveum role add` fails where the role exists, `role modify` where it does not. A token whose privileges
 * are separate has what both it and its user have, so that both are granted the same. Its secret is shown once.
 */
export function roleCommands(request: RoleRequest): readonly string[] {
  const { user, token, major } = request
  const roles = rolesFor(request)
  const who = `--users ${user}${token === undefined ? '' : ` --tokens '${user}!${token}'`}`
  return [
    `# For: ${request.features.map((feature) => `${feature} (${FEATURES[feature].means})`).join('; ')}.`,
    `# Run as root on one node of the cluster, with Proxmox VE ${major}. Running it again updates what exists.`,
    '',
    ...roles.flatMap(({ name, privileges, why }) => {
      const role = `${name} --privs "${privileges.join(',')}"`
      return [`# ${why}`, `pveum role add ${role} 2>/dev/null || pveum role modify ${role}`]
    }),
    '',
    ...userCommands(request),
    '',
    ...(token === undefined ? [] : ['# Both need each role: a token never has more than its user.']),
    ...roles.map(
      ({ name, path, propagate }) => `pveum acl modify ${path} ${who} --roles ${name} --propagate ${propagate ? 1 : 0}`,
    ),
    '',
    '# Show the resulting permissions:',
    token === undefined ? `pveum user permissions ${user}` : `pveum user token permissions ${user} ${token}`,
  ]
}

/** Each is made where it is not there: the tokens of a user that does not exist cannot be listed. */
function userCommands({ user, token }: RoleRequest): readonly string[] {
  const add = `pveum user token list ${user} >/dev/null 2>&1 || pveum user add ${user} --comment "proxmox-watchdog"`
  if (token === undefined) return ['# The user. Give it a password with: pveum passwd.', add]
  return [
    '# A user that cannot log in, and a token with separate privileges. Its secret is shown only once.',
    add,
    `pveum user token list ${user} --output-format json | grep -q '"tokenid" *: *"${token}"' ||`,
    `  pveum user token add ${user} ${token} --privsep 1 --comment "proxmox-watchdog"`,
  ]
}

/**
 * One role for what is the same everywhere, and one for each branch that needs more. A role further down replaces what
 * is inherited, so that those hold what is needed for looking, too.
 */
function rolesFor({ features, major }: RoleRequest): readonly Role[] {
  const needs = features.flatMap((feature) => needsOf(feature, major))
  const at = (path: Need['path']) =>
    [...new Set(needs.filter((need) => need.path === path).map(({ anyOf }) => anyOf[0] ?? ''))].sort()
  const audits = [...at('/'), ...at('/nodes'), ...at('/vms'), ...at('/storage')].filter((each) => isAudit(each))
  const roles: Role[] = []
  const add = (name: string, path: string, privileges: readonly string[], propagate: boolean, why: string) => {
    const all = [...new Set(privileges)].sort()
    if (all.length > 0) roles.push({ name: `ProxmoxWatchdog${name}`, path, privileges: all, propagate, why })
  }
  add('View', '/', audits, true, 'Read-only access to everything.')
  for (const [name, path, why] of BRANCHES) {
    const more = at(path).filter((each) => !isAudit(each))
    if (more.length > 0) add(name, path, [...at(path), ...more], true, why)
  }
  const above = at('/').filter((each) => !isAudit(each))
  add('Ha', '/', above, false, 'For HA only. Not propagated, so it gives no access to the consoles of the nodes.')
  return roles
}

const BRANCHES = [
  ['Nodes', '/nodes', 'On the nodes. It replaces the inherited role, so it repeats its privileges.'],
  ['Guests', '/vms', 'On the guests. It replaces the inherited role, so it repeats its privileges.'],
  [
    'Storages',
    '/storage',
    'To run replication at once. Before Proxmox VE 9 this privilege also allows removing storages. Without it, replication waits for its schedule.',
  ],
] as const

function isAudit(privilege: string): boolean {
  return /^(?:Sys|VM|Datastore)\.Audit$/.test(privilege)
}

/** What a shell line may hold of names from outside: pveum takes no others anyway. */
export function isUserName(user: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,60}@[A-Za-z][A-Za-z0-9._-]{1,31}$/.test(user)
}

export function isTokenName(token: string): boolean {
  return /^[A-Za-z][A-Za-z0-9._-]{1,63}$/.test(token)
}
