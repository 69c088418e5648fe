import type { Remark } from '../../api/page.ts'
import { Signed } from './tone.tsx'

/** A sentence of the command line, with its `commands` set as code. Nothing in it is ever read as markup. */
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

/** `a · b`, of those that are there. */
export function dotted(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' · ')
}
