import type { Remark } from '../../api/page.ts'
import { Signed } from './tone.tsx'

/** Renders a sentence with its `commands` formatted as code. The text is never interpreted as HTML. */
export function Words({ text }: { text: string }) {
  return <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}</>
}

export function Remarks({ remarks }: { remarks: readonly Remark[] }) {
  return (
    <ul class="tight sentences">
      {remarks.map(({ tone, sentence }, index) => (
        <li key={index}>
          <Signed tone={tone}>
            <Words text={sentence} />
          </Signed>
        </li>
      ))}
    </ul>
  )
}

export function Sentences({ of }: { of: readonly string[] }) {
  return (
    <ul class="tight sentences">
      {of.map((text, index) => (
        <li key={index}>
          <Words text={text} />
        </li>
      ))}
    </ul>
  )
}

/** Joins the non-empty parts with a middle dot, as in `a · b`. */
export function dotted(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' · ')
}
