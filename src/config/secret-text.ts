/**
 * What a secret is for decides what can be a part of it. `text`: a password, in which blanks count. `header`: one line of
 * an HTTP header. `token`: what is shown in a header or stands in an address, without any blank.
 */
export type SecretForm = 'text' | 'header' | 'token'

/** What our manifests hold where only the owner knows the value. It is nobody's address, and no secret. */
export const PLACEHOLDER = 'REPLACE-ME'

const BYTE_ORDER_MARK = '\uFEFF'

/**
 * The secret in a text that was saved or pasted: without byte order mark, line ends and empty lines around it, none of
 * which can be typed into a password field. Blanks at its ends are taken off only where its form can have none.
 */
export function secretIn(text: string, form: SecretForm): string {
  const marked = text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text
  const line = marked.replace(/^\s*[\r\n]/, '').replace(/[\r\n]\s*$/, '')
  return form === 'text' ? line : line.trim()
}

/** What about a secret is hardly meant, to go on from its name, and what to do; never holds a part of it. */
export type Oddity = { readonly usable: boolean; readonly words: string; readonly remedy: string }

const SAVE_AGAIN = 'Save it again as one line of UTF-8.'

export function oddityOf(secret: string, form: SecretForm): Oddity | undefined {
  const never = (words: string, remedy = SAVE_AGAIN): Oddity => ({ usable: false, words, remedy })
  if (secret.includes('\uFFFD')) return never('holds bytes that are not text in UTF-8')
  if (/[\r\n]/.test(secret)) return never('has more than one line', 'Leave only the secret in it, on one line.')
  if (form !== 'text') return oddHeader(secret, form)
  const remedy = 'If that is not intended, remove it there.'
  if (/^\s|\s$/.test(secret)) {
    const where = /\s$/.test(secret) ? 'ends' : 'begins'
    return { usable: true, words: `${where} with a blank, which is taken as a part of it`, remedy }
  }
  if (/^(["']).+\1$/.test(secret)) {
    return { usable: true, words: 'is in quotes, which are taken as a part of it', remedy }
  }
  if (/\s#\s/.test(secret)) {
    return { usable: true, words: 'ends with what looks like a comment, which is taken as a part of it', remedy }
  }
  const hidden = /[\p{Cc}\p{Cf}]|(?! )\p{Zs}/u.exec(secret)?.[0]
  if (hidden === undefined) return undefined
  return {
    usable: true,
    words: `holds ${codePoint(hidden)}, which cannot be seen and is taken as a part of it`,
    remedy,
  }
}

function oddHeader(secret: string, form: 'header' | 'token'): Oddity | undefined {
  // In an address other characters are encoded.
  const isAddress = /^[a-z][a-z0-9+.-]*:\/\//i.test(secret)
  const wrong = (isAddress ? /[\p{Cc}\p{Cf}\s]/u : form === 'token' ? /[^\x21-\x7e]/u : /[^\x20-\x7e]/u).exec(
    secret,
  )?.[0]
  if (wrong === undefined) return undefined
  const what = wrong === ' ' ? 'a blank' : codePoint(wrong)
  const where = isAddress ? 'no address' : form === 'token' ? 'no token' : 'no header'
  return {
    usable: false,
    words: `holds ${what}, which ${where} can hold`,
    remedy: 'Copy it again from where it was created.',
  }
}

/** `U+00A0`: of the secret itself this reveals nothing that can be used. */
function codePoint(character: string): string {
  return `the character U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
}
