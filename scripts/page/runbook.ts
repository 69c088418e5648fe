// This file converts docs/runbook.md to HTML. It supports only the Markdown that the runbook uses: headings,
// paragraphs, lists, code blocks, tables, code spans, emphasis and links.

const LIST_MARKER = /^(?:\d+\.|-) /
const INLINE_MARKUP = /`([^`]+)`|\*\*(.+?)\*\*|\*(\S.*?)\*|\[([^\]]+)\]\(([^)\s]+)\)/g

const MANUAL_LINK = /\[([^\]]+)\]\((?!#|https:)([^)#\s]+)[^)\s]*\)/g
const MANUAL_NOTE =
  'The manual is in `/usr/share/doc/proxmox-watchdog/docs` if you have installed the package, and in the folder `docs` of the source code.'

/**
 * Returns the HTML of the runbook. Each alert is a section whose ID is its name in lower case, as on GitHub. The daemon
 * does not serve the other pages of the manual, so a link to one of them gives its title, which `readTitle` returns.
 */
export function renderRunbook(markdown: string, readTitle: (file: string) => string): string {
  const text = markdown.replace(MANUAL_LINK, (_, label: string, file: string) => {
    const title = readTitle(file)
    return label.toLowerCase() === title.toLowerCase() ? `“${title}” in the manual` : `${label} *(manual: “${title}”)*`
  })
  const [introduction = '', ...sections] = text.split(/^## /m)
  const alerts = sections.map((section) => {
    const [name = '', ...body] = section.split('\n')
    return { name: escapeHtml(name), id: toAnchorId(name), body: body.join('\n') }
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

function renderBlocks(markdown: string): string {
  return markdown
    .split(/^ *```.*\n?/m)
    .map((part, index) =>
      index % 2 === 1
        ? `<pre>${escapeHtml(part.trimEnd())}</pre>`
        : part
            .split(/\n{2,}/)
            .map((block) => renderBlock(block.trim()))
            .join(''),
    )
    .join('')
}

function renderBlock(block: string): string {
  if (block === '') return ''
  const [, hashes, heading] = /^(#+) (.*)$/.exec(block) ?? []
  if (hashes !== undefined) return `<h${hashes.length}>${renderInline(heading ?? '')}</h${hashes.length}>`
  if (block.startsWith('|')) return renderTable(block)
  const [first = '', ...items] = block.split(/\n(?=(?:\d+\.|-) )/)
  if (!LIST_MARKER.test(first)) return `<p>${renderInline(first)}</p>${renderBlock(items.join('\n'))}`
  const list = [first, ...items].map((item) => `<li>${renderInline(item.replace(LIST_MARKER, ''))}</li>`).join('')
  return first.startsWith('-') ? `<ul>${list}</ul>` : `<ol start="${Number.parseInt(first, 10)}">${list}</ol>`
}

function renderTable(block: string): string {
  const rows = block.split('\n').map((line, index) => {
    const tag = index === 0 ? 'th' : 'td'
    const cells = line.split(/(?<!\\)\|/).slice(1, -1)
    return `<tr>${cells.map((cell) => `<${tag}>${renderInline(cell.trim().replaceAll('\\|', '|'))}</${tag}>`).join('')}</tr>`
  })
  return `<table>${rows.toSpliced(1, 1).join('')}</table>`
}

const renderInline = (text: string) => renderMarkup(escapeHtml(text.replace(/\s*\n\s*/g, ' ')))

function renderMarkup(escaped: string): string {
  return escaped.replace(INLINE_MARKUP, (_, code, strong, emphasis, label, target: string) => {
    if (code !== undefined) return `<code>${code}</code>`
    if (strong !== undefined) return `<b>${renderMarkup(strong)}</b>`
    if (emphasis !== undefined) return `<i>${renderMarkup(emphasis)}</i>`
    return `<a href="${target}">${renderMarkup(label)}</a>`
  })
}

function escapeHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')
}
