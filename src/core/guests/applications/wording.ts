import { formatCount } from '../../format.ts'

// The page, `status` and the weekly report share these sentences.

export function describeUnanswered(count: number): string {
  return `${formatCount(count, 'application')} would not ring if ${count === 1 ? 'it' : 'they'} failed.`
}

export function adviseOnUnanswered(count: number): string {
  return `${describeUnanswered(count)} Run \`proxmox-watchdog setup act\`.`
}
