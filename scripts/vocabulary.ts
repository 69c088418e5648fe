// Collects the words of the daemon's own messages. A support file keeps these words and replaces all others.

import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('..', import.meta.url))
const OUTPUT = 'src/core/support/vocabulary.ts'
const SOURCES = 'src/{core,engine,clients,drivers,store,io,app,api/text,http/hooks}/**/*.ts'
/** These files contain examples of names, which must not count as ordinary words. */
const EXCLUDED = /\.test\.ts$|\/(?:lab|setup|support|alertmanager)\/|\/(?:setup|driver|settings)\.ts$/
const COMMENT_OR_IMPORT = /^\s*(?:\/\/|\/?\*|import |\} from )/
const ALERT_NAME = /^\s*((?:[A-Z][a-z]+){2,}):/
const WORD_OR_FILE_NAME = /\b[a-z]+(?:[.-][a-z]+)*\.[a-z]+\b|\b[a-z]+\b|\b(?:ipv[46]|sha256|x509|i6300esb)\b/g

function generateVocabulary(): string {
  const words = new Set<string>()
  for (const path of globSync(SOURCES, { cwd: ROOT }).filter((path) => !EXCLUDED.test(path))) {
    for (const line of readFileSync(ROOT + path, 'utf8').split('\n')) {
      if (COMMENT_OR_IMPORT.test(line) || line.includes('import(')) continue
      const text = `${ALERT_NAME.exec(line)?.[1] ?? ''} ${extractStrings(line)}`.toLowerCase()
      for (const [word] of text.matchAll(WORD_OR_FILE_NAME)) words.add(word)
    }
  }
  const header =
    '// `bin/node scripts/vocabulary.ts` writes this file from the messages in the source code. Do not edit it.'
  return `${header}\n\nexport const VOCABULARY = \`\n${[...words].sort().join('\n')}\n\`\n`
}

/** Returns the text inside the string literals of one line, without the expressions of templates. */
function extractStrings(line: string): string {
  const open: string[] = []
  let text = ''
  for (const [token] of line.matchAll(/\\.|\$\{|./g)) {
    const innermost = open.at(-1) ?? '{'
    if (innermost === '{') {
      if (`'"\`{`.includes(token)) open.push(token)
      else if (token === '}') open.pop()
      text += ' '
    } else if (token === innermost) open.pop()
    else if (token === '${' && innermost === '`') open.push('{')
    else text += token.length === 1 ? token : ' '
  }
  return text
}

writeFileSync(ROOT + OUTPUT, generateVocabulary())
