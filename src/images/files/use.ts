/** A reference as a file has it. `skip` says why no registry is to be asked, and follows the reference in a sentence. */
export type Use = { readonly text: string; readonly line: number; readonly skip?: string }

export type Variables = ReadonlyMap<string, string>

const VARIABLE = /\$(?:(\w+)|\{(\w+)(?:(:?)([-+?])([^${}]*))?\})/g
const MAX_NESTING = 5
const MAX_LENGTH = 1_000

/** Fills in `$NAME`, `${NAME}` and the forms with `-`, `+` and `?` that Compose and Dockerfiles share. Unknown ones stay. */
export function expand(text: string, variables: Variables): string {
  let expanded = text
  for (let depth = 0; depth < MAX_NESTING && expanded.length <= MAX_LENGTH; depth += 1) {
    expanded = expanded.replace(VARIABLE, (whole, bare, braced, colon, operator, word) => {
      const value = variables.get(bare ?? braced)
      const isSet = value !== undefined && (value !== '' || !colon)
      if (operator === '+') return isSet ? word : ''
      if (isSet) return value.slice(0, MAX_LENGTH)
      return operator === '-' ? word : whole
    })
  }
  return expanded
}

export function useOf(text: string, line: number, skip?: string): Use {
  if (text.includes('ENC[')) return { text: 'The image', line, skip: 'is encrypted by SOPS' }
  return { text, line, skip: skip ?? (/\$|\{[{%]/.test(text) ? 'has a variable that the files do not set' : undefined) }
}
