import type { ComponentChildren } from 'preact'
import { Icon } from './icon.tsx'

/** How good or bad something is. It names both a colour in styles/colours.css and a sign. */
export type Tone = 'ok' | 'info' | 'warning' | 'critical' | 'unknown'

export const SEVERITY_TONE = {
  debug: 'unknown',
  info: 'info',
  warning: 'warning',
  critical: 'critical',
  emergency: 'critical',
} as const

type Props = { tone: Tone; children: ComponentChildren }

export function Badge({ tone, children }: Props) {
  return <span class={`badge ${tone}`}>{children}</span>
}

/** Text with a sign beside it. */
export function Signed({ tone, children }: Props) {
  return (
    <div class={`signed ${tone}`}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  )
}

/** The same on a coloured ground, for what must not be overlooked. */
export function Note({ tone, children }: Props) {
  return (
    <div class={`note ${tone}`}>
      <Signed tone={tone}>{children}</Signed>
    </div>
  )
}

/** A bar that is filled from 0 to 1. Decoration: the number stands beside it. */
export function Meter({ tone, ratio }: { tone: Tone; ratio: number }) {
  return (
    <svg class={`meter ${tone}`} aria-hidden="true">
      <rect width={`${Math.max(0, ratio) * 100}%`} height="100%" />
    </svg>
  )
}
