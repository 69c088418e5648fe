import { formatCount } from '../../format.ts'

// The page, `setup`, `status` and the weekly report share these sentences.

export const DNS_RESTART_RULE =
  'A DNS that responds does not count among a guest’s applications. The name server that the watchdog uses, or that has the tag provides-name-server, is restarted only once its DNS is down too.'

export function describeEssentialDns(guestTitle: string): string {
  return `Allowing restarts of ${guestTitle} marks its DNS as essential, so that the guest is restarted even if its web page responds. Your choice of whether it rings stays as it is. To undo it, choose "Mark as not essential" for that DNS on the page.`
}

export function describeUnanswered(count: number): string {
  return `${formatCount(count, 'application')} would not ring if ${count === 1 ? 'it' : 'they'} failed.`
}

export function adviseOnUnanswered(count: number): string {
  return `${describeUnanswered(count)} Run \`proxmox-watchdog setup act\`.`
}
