import { type RefObject, render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { InlineText } from '../parts/text.tsx'

const COMMAND_PATTERN = /proxmox-watchdog [a-z]/

/**
 * Shows `text` once, at the end of the first card that shows a command of the watchdog. Commands are part of many
 * sentences from the server, which each screen fetches for itself, so the rendered page is searched for them.
 */
export function useShellHint(main: RefObject<HTMLElement | null>, text: string | undefined): void {
  const [hint] = useState(() => Object.assign(document.createElement('p'), { className: 'shell-hint dim' }))
  useEffect(() => {
    const command = text && main.current && findCommand(main.current, hint)
    if (!text || !command) return hint.remove()
    render(<InlineText text={text} />, hint)
    const card = command.closest('.lead-body, section, main')
    if (card?.lastChild !== hint) card?.append(hint)
  })
}

function findCommand(root: HTMLElement, hint: HTMLElement): HTMLElement | undefined {
  const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT)
  while (texts.nextNode()) {
    const { nodeValue, parentElement } = texts.currentNode
    // A command that is set off has an element for each word.
    const text = parentElement?.closest('code, pre')?.textContent ?? nodeValue ?? ''
    if (COMMAND_PATTERN.test(text) && !hint.contains(parentElement) && parentElement?.checkVisibility())
      return parentElement
  }
  return undefined
}
