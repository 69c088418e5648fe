import { mayBeSecret } from '../shown-value.ts'

const MAX = 120
const KEY = /(?<=^|[\s{,])["']?([\w.-]+)["']?\s*:(?=\s|$)/g
/** Addresses of channels hold their secret. */
const SECRET_ADDRESS = /^(?:url|webhook|topic)$/
/** What is called a secret within a value may be a line that lost its end. */
const SECRET_WORD = /pass|secret|token|credential|community/i

/**
 * A line of a file as a message may repeat it: with the values of keys that are known to hold no secret. From anything
 * else on there are dots, since a slip may have torn a password from its key.
 */
export function shownLine(line: string, known: ReadonlySet<string>): string {
  const code = line.replace(/\s+#.*$/, '').trimEnd()
  const start = /^\s*(?:- +)*[[{\s]*/.exec(code)?.[0].length ?? 0
  const keys = [...code.matchAll(KEY)]
  if (keys.length === 0 && !/[^\s[\]{},]/.test(code.slice(start))) return code
  if (keys[0]?.index !== start) return `${code.slice(0, start)}...`
  const isSecret = (key: string) => mayBeSecret([key]) || SECRET_ADDRESS.test(key)
  const hidden = keys.find(([, key = '']) => !known.has(key) || isSecret(key))
  const cut = hidden === undefined ? code.length : hidden.index + (known.has(hidden[1] ?? '') ? hidden[0].length : 0)
  const word = SECRET_WORD.exec(code.slice(0, hidden?.index))?.index ?? cut
  const shown = code.slice(0, Math.min(cut, word, MAX))
  return shown === code ? code : `${shown}${/\s$/.test(shown) ? '' : ' '}...`
}
