import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { RiskRule } from './rule.ts'

const LOOPBACK = /^https?:\/\/(?:localhost|127(?:\.\d+){3}|\[::1\])(?:[:/]|$)/

/**
 * Warns if etcd is used without authentication or encryption. Anyone who can write to etcd can switch outlets, because
 * the next instance to become leader executes any request that is stored there.
 */
export const unprotectedEtcdRisk: RiskRule = ({ pair }) => {
  if (pair === undefined) return []
  const hasCredentials = pair.login !== undefined || pair.tls?.certificateFile !== undefined
  const unprotectedUrl = pair.endpoints.find(
    (url) => !LOOPBACK.test(url) && !(hasCredentials && url.startsWith('https:')),
  )
  if (unprotectedUrl === undefined) return []
  const sentence = `The watchdog connects to etcd at ${unprotectedUrl} without ${hasCredentials ? 'encryption' : 'a login or a client certificate'}: anyone who can write to etcd can make the watchdog switch outlets.`
  return [createRisk('etcd-open', sentence)]
}

/**
 * Warns that the power failure plan will stall if it shuts down the hosts that run etcd. The watchdog does not know
 * where etcd runs, so it warns whenever both `pair` and a power failure plan are configured.
 */
export const etcdShutdownRisk: RiskRule = ({ pair, ups }) => {
  if (pair === undefined || ups === undefined || ups.policy.hosts.length === 0) return []
  const sentence =
    'Every step of the power failure plan requires etcd, so the plan will stall once a majority of the etcd members have been shut down.'
  return [createRisk('plan-needs-etcd', sentence)]
}
