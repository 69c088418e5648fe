import { asBoolean, asRow } from '../../../core/lenient-parse.ts'

/**
 * Parses `GET /access/permissions`. Every listed privilege is granted, even if its value is 0. The value indicates
 * whether the privilege propagates to child paths.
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
