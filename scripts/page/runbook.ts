// This file converts docs/runbook.md to HTML.
import { Marked } from 'marked'

const MANUAL_NOTE =
  'The manual is in `/usr/share/doc/proxmox-watchdog/docs` if you have installed the package, and in the folder `docs` of the source code.'

/** Matches a comment that has lines of its own. It is meant for those who edit the runbook. */
const COMMENT = /^<!--.*?-->$/gms

/**
 * Returns the HTML of the runbook. Each alert is a section whose ID is its name in lower case, as on GitHub. The daemon
 * does not serve the other pages of the manual, so a link to one of them gives its title, which `readTitle` returns.
 */
export function renderRunbook(markdown: string, readTitle: (file: string) => string): string {
  const marked = createConverter(readTitle)
  const renderBlocks = (text: string) => marked.parse(text, { async: false })
  const renderInline = (text: string) => marked.parseInline(text, { async: false })
  const [introduction = '', ...sections] = markdown.replaceAll(COMMENT, '').split(/^## /m)
  const alerts = sections.map((section) => {
    const [name = '', ...body] = section.split('\n')
    return { name: renderInline(name), id: toAnchorId(name), body: body.join('\n') }
  })
  const index = alerts.map(({ name, id }) => `<li><a href="#${id}">${name}</a></li>`).join('')
  return [
    renderBlocks(introduction),
    renderBlocks(MANUAL_NOTE),
    `<details><summary>All ${alerts.length} alerts</summary><ul class="index">${index}</ul></details>`,
    ...alerts.map(
      ({ name, id, body }) => `<section class="card" id="${id}"><h2>${name}</h2>${renderBlocks(body)}</section>`,
    ),
  ].join('\n')
}

const toAnchorId = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-')

function createConverter(readTitle: (file: string) => string): Marked {
  const marked: Marked = new Marked({
    // HTML and bare addresses stay text, because the runbook uses them as examples, such as <node> or root@pam.
    tokenizer: { html: () => undefined, tag: () => undefined, url: () => undefined },
    renderer: {
      link({ href, text, tokens }) {
        // Returning false selects the default rendering.
        if (/^(?:#|https:)/.test(href)) return false
        const title = readTitle(href.replace(/#.*/, ''))
        const quotedTitle = `“${marked.parseInline(title, { async: false })}”`
        return text.toLowerCase() === title.toLowerCase()
          ? `${quotedTitle} in the manual`
          : `${this.parser.parseInline(tokens)} <em>(manual: ${quotedTitle})</em>`
      },
    },
  })
  return marked
}
