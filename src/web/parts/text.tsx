import type { StatusMessage } from '../../api/page.ts'
import { WithStatusIcon } from './tone.tsx'

/** Lets a command wrap only between its words. A browser would also break it after a hyphen, inside a flag. */
function CommandWords({ command }: { command: string }) {
  return (
    <>
      {command.split(/(\S+)/).map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <span key={index} class="command-word">
            {part}
          </span>
        ),
      )}
    </>
  )
}

export function CommandBlock({ command }: { command: string }) {
  return (
    <pre>
      <CommandWords command={command} />
    </pre>
  )
}

/** Renders text, and formats the parts in backticks as code. The text is never interpreted as HTML. */
export function InlineText({ text }: { text: string }) {
  return (
    <>
      {text.split(/`([^`]+)`/).map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <code key={index}>
            <CommandWords command={part} />
          </code>
        ),
      )}
    </>
  )
}

export function StatusList({ messages }: { messages: readonly StatusMessage[] }) {
  return (
    <ul class="tight sentences">
      {messages.map(({ tone, sentence }, index) => (
        <li key={index}>
          <WithStatusIcon tone={tone}>
            <InlineText text={sentence} />
          </WithStatusIcon>
        </li>
      ))}
    </ul>
  )
}

export function SentenceList({ sentences }: { sentences: readonly string[] }) {
  return (
    <ul class="tight sentences">
      {sentences.map((text, index) => (
        <li key={index}>
          <InlineText text={text} />
        </li>
      ))}
    </ul>
  )
}

/** Joins the non-empty parts with a middle dot, as in `a · b`. */
export function joinWithDots(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' · ')
}

/** Ends a shortened list with the number of items that it leaves out. */
export function OmittedCount({ count }: { count: number }) {
  return count > 0 ? <p class="dim">and {count} more</p> : null
}
