export type Path = readonly (string | number)[]

/** A parsed YAML file that can look up the position of each value. Lines and columns start at 1. */
export type YamlSource = {
  readonly data: unknown
  position(path: Path, at?: 'key' | 'value'): { readonly line: number; readonly column: number } | undefined
}

/**
 * The source text of an unquoted YAML scalar other than null. The text is kept because Alertmanager reads it as a
 * string, a number or a boolean, depending on the type of the setting.
 */
export class UnquotedScalar {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/** The spellings of booleans in gopkg.in/yaml.v2 (resolve.go), the parser that Alertmanager uses. */
const YAML_TRUE = /^(?:[yY]|yes|Yes|YES|on|On|ON|true|True|TRUE)$/
const YAML_FALSE = /^(?:[nN]|no|No|NO|off|Off|OFF|false|False|FALSE)$/

/**
 * A path in the YAML file and the value at that path, if there is one. The accessors never throw, even if the value has
 * an unexpected type.
 */
export class YamlEntry {
  readonly value: unknown
  readonly path: Path

  constructor(value: unknown, path: Path = []) {
    this.value = value
    this.path = path
  }

  /** Whether the key is present in the file, even if its value is null. */
  get isPresent(): boolean {
    return this.value !== undefined
  }

  get isMap(): boolean {
    return (
      typeof this.value === 'object' &&
      this.value !== null &&
      !Array.isArray(this.value) &&
      !(this.value instanceof UnquotedScalar)
    )
  }

  /** Whether the value is an unquoted scalar, which may be read as a number or a boolean. */
  get isUnquoted(): boolean {
    return this.value instanceof UnquotedScalar || typeof this.value === 'number' || typeof this.value === 'boolean'
  }

  get(key: string): YamlEntry {
    const hasKey = this.isMap && Object.hasOwn(this.value as object, key)
    return new YamlEntry(hasKey ? (this.value as Record<string, unknown>)[key] : undefined, [...this.path, key])
  }

  /** Returns the items of a list, or an empty array for any other value. */
  items(): YamlEntry[] {
    return Array.isArray(this.value) ? this.value.map((item, index) => new YamlEntry(item, [...this.path, index])) : []
  }

  fields(): (readonly [string, YamlEntry])[] {
    return this.isMap ? Object.keys(this.value as object).map((key) => [key, this.get(key)] as const) : []
  }

  /** Returns the text of a scalar, or undefined for null and any other value. */
  text(): string | undefined {
    if (this.value instanceof UnquotedScalar) return this.value.text
    return ['string', 'number', 'boolean'].includes(typeof this.value) ? String(this.value) : undefined
  }

  asStringList(): string[] {
    return this.items().flatMap((item) => item.text() ?? [])
  }

  /**
   * Parses a YAML 1.1 boolean as Alertmanager does. Words such as `yes` and `off` are accepted unless they are quoted.
   */
  asBoolean(): boolean | undefined {
    const text = this.isUnquoted ? (this.text() ?? '') : ''
    if (YAML_TRUE.test(text)) return true
    return YAML_FALSE.test(text) ? false : undefined
  }
}
