import { flag, maybeText, row } from '../loose.ts'
import type { Ceph } from './types.ts'

const CEPH_HEALTH_STATES = ['HEALTH_OK', 'HEALTH_WARN', 'HEALTH_ERR'] as const

/** Parses `GET /cluster/ceph/status`, which is the JSON output of `ceph status`. */
export function readCeph(data: unknown): Ceph | undefined {
  const health = row(row(data)?.health)
  if (health === undefined) return undefined
  const checks = Object.entries(row(health.checks) ?? {}).map(([name, check]) => {
    const words = maybeText(row(row(check)?.summary)?.message)
    return words === undefined ? name : `${name}: ${words}`
  })
  const muted = Object.entries(row(health.checks) ?? {}).flatMap(([name, check]) =>
    flag(row(check)?.muted) ? [name] : [],
  )
  return {
    health: CEPH_HEALTH_STATES.find((each) => each === health.status) ?? 'unknown',
    checks,
    ...(muted.length > 0 ? { muted } : {}),
  }
}
