import { list } from '../../core/phrase.ts'
import type { Pair } from '../pair.ts'
import { count, durationText } from './format.ts'

/** Returns one line for each instance, starting with the leader. */
export function instanceLines({ name, leader, instances }: Pair): { isHealthy: boolean; sentence: string }[] {
  const { version } = instances.find((each) => each.name === name) ?? {}
  const leads = leader?.since === undefined ? 'leader' : `leader for ${durationText(leader.since.agoMs)}`
  return instances
    .toSorted((a, b) => Number(b.role === 'leader') - Number(a.role === 'leader'))
    .map((instance) => {
      const { role, hostsUp, problems, differences, heard } = instance
      const title = instance.name === name ? `${name} (this one)` : instance.name
      if (role === 'not-responding' || role === 'unknown') {
        return {
          isHealthy: false,
          sentence: `${title}: ${role.replace('-', ' ')}, last seen ${durationText(heard.agoMs)} ago`,
        }
      }
      const odd = [
        ...(problems.length === 0 ? [] : [abbreviateList(problems)]),
        ...(instance.version === version ? [] : [`version ${instance.version}`]),
        ...(differences.length === 0 ? [] : [`configuration differs in ${abbreviateList(differences)}`]),
      ]
      const sees = hostsUp === undefined ? 'no recent report' : `sees ${count(hostsUp, 'host')} up`
      const sentence = `${title}: ${[role === 'leader' ? leads : role, sees, ...odd].join(', ')}`
      return { isHealthy: odd.length === 0 && role !== 'detached', sentence }
    })
}

function abbreviateList(parts: readonly string[]): string {
  return list(parts.length > 3 ? [...parts.slice(0, 2), `${parts.length - 2} more`] : parts)
}
