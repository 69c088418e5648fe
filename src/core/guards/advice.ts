import { action, findLastAction, formatWords, type Words, words } from '../words.ts'

export const ADVISED_ORDER_KINDS = ['turn-on', 'power-cycle', 'clear-lockout', 'resume'] as const

/** `target` is a host. For `resume`, it is `*` if the whole site is paused. */
export type AdvisedOrder = { readonly kind: (typeof ADVISED_ORDER_KINDS)[number]; readonly target: string }

const COMMANDS: Readonly<Record<AdvisedOrder['kind'], string>> = {
  'turn-on': 'outlets on',
  'power-cycle': 'outlets cycle',
  'clear-lockout': 'lockout clear',
  resume: 'resume',
}

/** Returns advice that ends with an order for a host. `opening` stops where a face names its command or its button. */
export function adviseOrder(opening: string, { kind, target }: AdvisedOrder): Words {
  const command = `proxmox-watchdog ${COMMANDS[kind]}${target === '*' ? '' : ` ${target}`}`
  return words`${opening} ${action({ order: kind, target, text: `run \`${command}\``, lead: 'use' })}.`
}

/** Returns the order for a host with which advice ends, and the words that lead to it. */
export function findAdvisedOrder(advice: Words): { readonly text: string; readonly order: AdvisedOrder } | undefined {
  const found = findLastAction(advice)
  const kind = ADVISED_ORDER_KINDS.find((each) => each === found?.action.order)
  if (found?.action.target === undefined || kind === undefined) return undefined
  return { text: formatWords(found.before).trimEnd(), order: { kind, target: found.action.target } }
}
