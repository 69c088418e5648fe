import { list } from '../../core/phrase.ts'

const MAX_NAMED = 5

/** The lines of `KEY VALUE` that a script of host-scripts/ has printed, without control characters. */
export class Report {
  readonly #values = new Map<string, string[]>()

  constructor(output: string) {
    for (const line of output.split('\n')) {
      const [key = '', ...words] = line.split(/[\p{Cc}\p{Cf}\s]+/u)
      const values = this.#values.get(key) ?? []
      values.push(words.join(' ').trim())
      this.#values.set(key, values)
    }
  }

  all(key: string): readonly string[] {
    return this.#values.get(key) ?? []
  }

  one(key: string): string | undefined {
    return this.all(key).at(-1)
  }

  has(key: string): boolean {
    return this.#values.has(key)
  }

  /** Each value as its words. */
  rows(key: string): readonly (readonly string[])[] {
    return this.all(key).map((value) => value.split(' '))
  }
}

/** A list that stays short enough for a sentence. */
export function firstFew(names: readonly string[]): string {
  return list(names.length > MAX_NAMED ? [...names.slice(0, MAX_NAMED), `${names.length - MAX_NAMED} more`] : names)
}
