export type Labels = Readonly<Record<string, string>>

export type Matcher = {
  readonly name: string
  readonly operator: Operator
  readonly value: string
  /** Missing where the regular expression cannot be read here: such a matcher counts as one that does not match. */
  readonly test?: (value: string) => boolean
}

export type RawMatcher = Pick<Matcher, 'name' | 'operator' | 'value'>

export type Operator = '=' | '!=' | '=~' | '!~'
