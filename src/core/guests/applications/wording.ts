import { formatCount } from '../../format.ts'

// The page, `setup`, `status` and the weekly report share these sentences.

export const DNS_RESTART_RULE =
  'A DNS that responds does not count among a guest’s applications, and DNS is essential only if you mark it. The name server that the watchdog uses, or that has the tag provides-name-server, is restarted only once its DNS is down too.'

export function describeUnanswered(count: number): string {
  return `${formatCount(count, 'application')} would not ring if ${count === 1 ? 'it' : 'they'} failed.`
}

export function adviseOnUnanswered(count: number): string {
  return `${describeUnanswered(count)} Run \`proxmox-watchdog setup act\`.`
}
