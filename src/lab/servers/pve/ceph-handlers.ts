import type { RouteHandler } from './api-call.ts'
import { PveHttpError } from './http-error.ts'

const CEPH_NOT_INSTALLED_ERROR = 'binary not installed: /usr/bin/ceph-mon'

const CEPH_FAULTS = {
  warn: { code: 'OSD_DOWN', severity: 'HEALTH_WARN', message: '1 osds down' },
  error: { code: 'OSD_FULL', severity: 'HEALTH_ERR', message: '1 full osd(s)' },
}

/**
 * Returns the Ceph status. Setting any OSD flag causes a health warning, and the `pause` flag is reported as
 * `pauserd,pausewr`. A muted check is still listed, but does not count towards the overall status.
 */
export const getCephStatus: RouteHandler = ({ cluster: { cephFlags, cephFault } }) => {
  if (cephFlags === undefined) throw new PveHttpError(500, CEPH_NOT_INSTALLED_ERROR)
  const checks: Record<string, { severity: string; summary: object; muted: boolean }> = {}
  if (cephFlags.size > 0) {
    const flags = [...cephFlags].map((flag) => (flag === 'pause' ? 'pauserd,pausewr' : flag)).join(',')
    const summary = { message: `${flags} flag(s) set`, count: cephFlags.size }
    checks.OSDMAP_FLAGS = { severity: 'HEALTH_WARN', summary, muted: false }
  }
  if (cephFault !== undefined) {
    const { code, severity, message } = CEPH_FAULTS[cephFault.level]
    checks[code] = { severity, summary: { message, count: 1 }, muted: cephFault.muted }
  }
  const severities = Object.values(checks).flatMap(({ severity, muted }) => (muted ? [] : [severity]))
  const status = ['HEALTH_ERR', 'HEALTH_WARN'].find((severity) => severities.includes(severity)) ?? 'HEALTH_OK'
  return { health: { status, checks } }
}

export const setCephFlag: RouteHandler = ({ cluster: { cephFlags }, parameters }) => {
  if (cephFlags === undefined) throw new PveHttpError(500, CEPH_NOT_INSTALLED_ERROR)
  const { flag: name = '', value = '' } = parameters
  if (/^(1|on|yes|true)$/i.test(value)) cephFlags.add(name)
  else cephFlags.delete(name)
  return null
}
