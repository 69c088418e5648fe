import type { Role } from '../ports/access.ts'

/** The groups that grant each role. `*` matches every authenticated user. */
export type RoleGroups = { readonly operators: readonly string[]; readonly viewers: readonly string[] }

export function resolveRole(groups: readonly string[], { operators, viewers }: RoleGroups): Role | undefined {
  const isMember = (group: string) => group === '*' || groups.includes(group)
  if (operators.some(isMember)) return 'operator'
  return viewers.some(isMember) ? 'viewer' : undefined
}
