import { asBoolean, asRow } from '../../../core/lenient-parse.ts'

/**
 * Parses `GET /access/permissions`. Each privilege in the response has a flag that indicates whether it propagates to
 * child paths. A privilege is granted even if this flag is 0.
 */
export function readPermissions(data: unknown): Readonly<Record<string, readonly string[]>> | undefined {
  const privilegesByPath = asRow(data)
  if (privilegesByPath === undefined) return undefined
  const paths = Object.entries(privilegesByPath).map(
    ([path, privileges]) =>
      [
        path,
        Object.entries(asRow(privileges) ?? {})
          .filter(([, propagate]) => asBoolean(propagate) || propagate === 0 || propagate === '0')
          .map(([name]) => name)
          .sort(),
      ] as const,
  )
  return Object.fromEntries(paths)
}
