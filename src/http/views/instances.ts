import type { Pair } from '../../api/pair.ts'
import type { At } from '../../core/time.ts'
import type { PairStatus } from '../../ports/pair.ts'
import { mapDefined, toPastTime } from './moments.ts'

export function pairOf({ name, role, leader, trouble, instances }: PairStatus, now: At): Pair {
  return {
    name,
    role,
    leader: leader && { ...leader, since: mapDefined(leader.since, (at) => toPastTime(at, now)) },
    etcdError: trouble,
    instances: instances.map(({ heardAt, sightings, problems, differences, ...instance }) => {
      const seen = Object.values(sightings)
      return {
        ...instance,
        heard: toPastTime(heardAt, now),
        hostsUp: seen.length === 0 ? undefined : seen.filter(({ verdict }) => verdict === 'up').length,
        problems: [...problems],
        differences: [...differences],
      }
    }),
  }
}
