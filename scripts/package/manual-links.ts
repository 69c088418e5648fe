import { dirname, join, relative } from 'node:path'

/** Matches code blocks and code spans as well as links, so that link syntax inside them is skipped. */
const CODE_OR_LINK = /^ *```[\s\S]*?^ *```|`[^`]*`|(!?)\[((?:`[^`]*`|[^[\]`])*)\]\(([^)\s]+)\)/gm
const URL_OR_ANCHOR = /^(?:[a-z]+:|#)/i

/**
 * Rewrites the relative links of a Markdown page for its place in a package. A link to a file that the package lacks
 * becomes plain text, which names that file.
 *
 * `source` is the page's path in the repository. `packagedPaths` maps such paths, including the page's own, to paths in
 * the package.
 */
export function rewriteLinks(markdown: string, source: string, packagedPaths: ReadonlyMap<string, string>): string {
  const pagePath = packagedPaths.get(source)
  if (pagePath === undefined) throw new Error(`${source} is not in the package.`)
  return markdown.replaceAll(CODE_OR_LINK, (match, pictureMark: string, label: string, link: string | undefined) => {
    if (link === undefined || URL_OR_ANCHOR.test(link)) return match
    const [file = '', anchor] = link.split('#')
    const target = join(dirname(source), file).replace(/\/$/, '')
    const packagedTarget = packagedPaths.get(target)
    if (packagedTarget === undefined) return `${label} (\`${target}\` in the source code)`
    const fragment = anchor === undefined ? '' : `#${anchor}`
    return `${pictureMark}[${label}](${relative(dirname(pagePath), packagedTarget)}${fragment})`
  })
}
