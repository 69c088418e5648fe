/**
 * Returns the privileges on a path, given those of the paths that `GET /access/permissions` lists. A path that is not
 * listed has the privileges of its nearest parent.
 */
export function getGrantedPrivileges(
  path: string,
  permissions: Readonly<Record<string, readonly string[]>>,
): readonly string[] {
  for (let currentPath = path; ; currentPath = currentPath.slice(0, currentPath.lastIndexOf('/')) || '/') {
    const granted = permissions[currentPath]
    if (granted !== undefined) return granted
    if (currentPath === '/') return []
  }
}
