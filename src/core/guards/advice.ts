export const ADVISED_ORDER_KINDS = ['turn-on', 'power-cycle', 'clear-lockout', 'resume'] as const

/** `target` is a host. For `resume`, it is `*` if the whole site is paused. */
export type AdvisedOrder = { readonly kind: (typeof ADVISED_ORDER_KINDS)[number]; readonly target: string }

/** Advice says what a person can do about a host. With an order, `text` stops where a face names its command or its button. */
export type Advice = { readonly text: string; readonly order?: AdvisedOrder }

const COMMANDS: Readonly<Record<AdvisedOrder['kind'], string>> = {
  'turn-on': 'outlets on',
  'power-cycle': 'outlets cycle',
  'clear-lockout': 'lockout clear',
  resume: 'resume',
}

export function formatAdvice({ text, order }: Advice): string {
  if (order === undefined) return text
  return `${text} run \`proxmox-watchdog ${COMMANDS[order.kind]}${order.target === '*' ? '' : ` ${order.target}`}\`.`
}

export function withPreface(preface: string, advice: Advice): Advice {
  return { ...advice, text: `${preface} ${advice.text}`.trim() }
}
