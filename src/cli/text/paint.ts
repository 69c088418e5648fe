import { randomInt } from 'node:crypto'
import { visible } from '../../core/visible.ts'

export { tame } from '../../core/visible.ts'

const CODES = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, magenta: 35, cyan: 36 } as const
export type Style = keyof typeof CODES

export type Paint = (style: Style | undefined, text: string) => string

/** Our own colours carry it, and nobody else can know it: so the terminal tells them from those in others' text. */
const SEAL = randomInt(1_000_000_000, 10_000_000_000)
const SEALED = new RegExp(`\\u001b\\[${SEAL};(\\d+)m`)

const sealed = (code: number) => `\u001b[${SEAL};${code}m`

export function painter(colour: boolean): Paint {
  return (style, text) =>
    colour && style !== undefined && text !== '' ? `${sealed(CODES[style])}${text}${sealed(0)}` : text
}

/** What may go to a terminal: our own colours, and everything else as text. */
export function forTerminal(text: string): string {
  // Every second part is the code of a colour.
  const parts = text.split(SEALED)
  return parts.map((part, index) => (index % 2 === 1 ? `\u001b[${part}m` : visible(part))).join('')
}

export const VERDICT_STYLE = { up: 'green', wedged: 'yellow', down: 'red', unknown: 'yellow' } as const
export const SEVERITY_STYLE = { debug: 'dim', info: undefined, warning: 'yellow', critical: 'red' } as const
