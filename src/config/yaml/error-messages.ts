const YAML_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  ALIAS_PROPS: 'an alias (*name) cannot have a tag or an anchor',
  BAD_ALIAS: 'the alias (*name) is malformed',
  BAD_COLLECTION_TYPE: 'the tag does not match the type of its value',
  BAD_DIRECTIVE: 'unknown directive (%...)',
  BAD_DQ_ESCAPE: "a double-quoted string contains an invalid backslash escape; use 'single quotes'",
  BAD_INDENT: 'the indentation does not match the lines above, or a bracket is not closed',
  BAD_PROP_ORDER: 'anchors and tags must come after the `-`, `?` or `:`',
  BAD_SCALAR_START: 'a value that begins with this character must be quoted',
  BLOCK_AS_IMPLICIT_KEY:
    'there is a second `: ` on this line, or the next line is indented under a value; quote the value or fix the indentation',
  BLOCK_IN_FLOW: 'an indented list or map cannot be inside [ ] or { }',
  KEY_OVER_1024_CHARS: 'a key is longer than 1024 characters',
  MISSING_CHAR: 'a closing quote, bracket, comma or colon is missing',
  MULTILINE_IMPLICIT_KEY: 'a key must be on one line and followed by `: `',
  MULTIPLE_ANCHORS: 'a value has more than one anchor (&name)',
  MULTIPLE_DOCS: 'a second document begins here (`---`); the configuration must be a single document',
  MULTIPLE_TAGS: 'a value has more than one tag (!name)',
  NON_STRING_KEY: 'a key must be plain text',
  TAB_AS_INDENT: 'the line is indented with a tab, but YAML allows only spaces',
  TAG_RESOLVE_FAILED: 'tags (!name) are not supported in the configuration',
  UNEXPECTED_TOKEN: 'unexpected text; a quote or bracket may be missing before it',
}

/** The prefix of every YAML syntax error message. */
export const INVALID_YAML_PREFIX = 'not valid YAML: '

/**
 * Returns the message for an error code of the YAML parser. The parser's own messages are not used because they quote
 * the source, which may contain a secret. Only the name of a duplicate key is quoted.
 */
export function yamlErrorMessage(code: string, text: string, offset: number): string {
  if (code === 'DUPLICATE_KEY') {
    const key = /^["']?([\w.-]{1,64})["']?\s*:/.exec(text.slice(offset, offset + 80))?.[1]
    return key === undefined ? 'a key appears twice in the same map' : `\`${key}\` appears twice in the same map`
  }
  return `${INVALID_YAML_PREFIX}${YAML_ERROR_MESSAGES[code] ?? 'the text cannot be parsed'}`
}
