export type Labels = Readonly<Record<string, string>>

export type Matcher = {
  readonly name: string
  readonly operator: Operator
  readonly value: string
  /**
   * Tests a label value. It is undefined if the Go regular expression cannot be translated, in which case the matcher
   * never matches.
   */
  readonly test?: (value: string) => boolean
}

export type RawMatcher = Pick<Matcher, 'name' | 'operator' | 'value'>

export type Operator = '=' | '!=' | '=~' | '!~'
