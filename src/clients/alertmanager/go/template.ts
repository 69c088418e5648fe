/**
 * The built-in functions and keywords of Go's text/template (funcs.go, parse/lex.go). Any other name is a parse error.
 */
const BUILTIN_NAMES = new Set(
  'and or not len index slice print printf println html js urlquery call eq ne lt le gt ge true false nil if else end range with define template block break continue'.split(
    ' ',
  ),
)

export function isTemplated(text: string): boolean {
  return text.includes('{{')
}

/**
 * Returns why Alertmanager would reject the template when it loads its configuration, or undefined if it looks valid.
 */
export function findTemplateError(text: string): string | undefined {
  let openBlocks = 0
  for (const [index, piece] of text.split('{{').entries()) {
    if (index === 0) continue
    const end = piece.indexOf('}}')
    if (end < 0) return 'a {{ has no closing }}'
    const action = piece
      .slice(0, end)
      .replace(/^-\s|\s-$/g, '')
      .trim()
    if (action === '') return 'it contains an empty {{ }} action'
    if (/^\/\*/.test(action)) continue
    const identifiers = action
      .replace(/"(?:[^"\\]|\\.)*"|`[^`]*`|'(?:[^'\\]|\\.)*'/g, '""')
      .match(/(?<![\w.$])[A-Za-z_]\w*/g)
    const unknownName = identifiers?.find((word) => !BUILTIN_NAMES.has(word))
    if (unknownName !== undefined) return `the function ${unknownName} is not defined`
    if (/^(?:if|range|with|define|block)\b/.test(action)) openBlocks += 1
    if (/^end\b/.test(action)) openBlocks -= 1
    if (openBlocks < 0) return 'an {{ end }} has no matching block'
  }
  return openBlocks > 0 ? 'an {{ end }} is missing' : undefined
}
