import type { RiskRule } from './risk.ts'

const LOOPBACK = /^https?:\/\/(?:localhost|127(?:\.\d+){3}|\[::1\])(?:[:/]|$)/

/** The next leader carries out the requests that it finds in etcd. */
export const etcdOpen: RiskRule = ({ pair }) => {
  if (pair === undefined) return []
  const isKnown = pair.login !== undefined || pair.tls?.certificateFile !== undefined
  const open = pair.endpoints.find((url) => !LOOPBACK.test(url) && !(isKnown && url.startsWith('https:')))
  if (open === undefined) return []
  return [
    {
      code: 'etcd-open',
      sentence: `etcd at ${open} is used without ${isKnown ? 'encryption' : 'a login or a client certificate'}: whoever can write there can have outlets switched.`,
      remedy: 'Use https with `pair.tls` or `pair.login`, as docs/pair.md shows.',
    },
  ]
}

/** Which machine a member of etcd runs on is known only where it has the address of a host, or shares ours. */
export const planNeedsEtcd: RiskRule = ({ pair, ups, hosts }) => {
  if (pair === undefined || ups === undefined) return []
  const members = pair.endpoints.map((url) => new URL(url).hostname)
  const staged = new Set(ups.policy.stages.flatMap((stage) => stage.hosts))
  const carrier = hosts.find(
    ({ name, address, runsHere }) => staged.has(name) && (runsHere || members.includes(address)),
  )
  if (carrier === undefined) return []
  return [
    {
      code: 'plan-needs-etcd',
      sentence: `The power failure plan shuts down ${carrier.name}, which carries an instance or a member of etcd. The plan stops where etcd loses its majority.`,
      remedy: 'Keep a majority of etcd’s members, and one instance, on machines that the plan does not shut down.',
    },
  ]
}
