import type { InstancePair } from '../../api/pair.ts'
import type { Instant } from '../../core/time.ts'
import type { PairStatus } from '../../ports/pair.ts'
import { mapDefined, toPastTime } from './timestamps.ts'

export function toPairView({ name, role, leader, etcdError, instances }: PairStatus, now: Instant): InstancePair {
  return {
    name,
    role,
    leader: leader && { ...leader, since: mapDefined(leader.since, (at) => toPastTime(at, now)) },
    etcdError,
    instances: instances.map(({ lastSeenAt, hostVerdicts, problems, differences, ...instance }) => {
      const hostSightings = Object.values(hostVerdicts)
      return {
        ...instance,
        heard: toPastTime(lastSeenAt, now),
        hostsUp:
          hostSightings.length === 0 ? undefined : hostSightings.filter(({ verdict }) => verdict === 'up').length,
        problems: [...problems],
        differences: [...differences],
      }
    }),
  }
}
