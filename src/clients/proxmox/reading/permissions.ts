import { flag, row } from '../../../core/loose.ts'

/**
 * Parses `GET /access/permissions`. Every listed privilege is granted, and its value of 0 or 1 only says whether it
 * propagates.
 */
export function readPermissions(data: unknown): Readonly<Record<string, readonly string[]>> | undefined {
  const given = row(data)
  if (given === undefined) return undefined
  const paths = Object.entries(given).map(
    ([path, privileges]) =>
      [
        path,
        Object.entries(row(privileges) ?? {})
          .filter(([, propagate]) => flag(propagate) || propagate === 0 || propagate === '0')
          .map(([name]) => name)
          .sort(),
      ] as const,
  )
  return Object.fromEntries(paths)
}
