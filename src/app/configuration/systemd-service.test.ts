import { expect, it } from 'vitest'
import { describeContentIgnoredBySystemd, parseEnvironmentFile } from './systemd-service.ts'

it('the environment file of the service is parsed as systemd parses it', () => {
  const text = `# a comment
; another
KASA_PASSWORD='pa$$ "word" \\ #1'
TOKEN="a \\"b\\" \\$c"
PLAIN = with blanks and # more  
no assignment
EMPTY=
`
  expect(parseEnvironmentFile(text)).toEqual([
    ['KASA_PASSWORD', 'pa$$ "word" \\ #1'],
    ['TOKEN', 'a "b" $c'],
    ['PLAIN', 'with blanks and # more'],
    ['EMPTY', ''],
  ])
  expect(parseEnvironmentFile('A=1\rB="2"\r\nC=3')).toEqual([
    ['A', '1'],
    ['B', '2'],
    ['C', '3'],
  ])
})

it.each([
  ['UTF-16', Buffer.from('\uFEFFA=1\r\n', 'utf16le'), 'the whole file because it is encoded in UTF-16'],
  ['a code page', Buffer.from('A=1\nB=\xfc\n', 'latin1'), 'because line 2 is not valid UTF-8'],
  ['a mark before the first assignment', Buffer.from('\uFEFFA=1\n'), 'the first line'],
  ['a mark before a comment', Buffer.from('\uFEFF# a\nA=1\n'), undefined],
  ['a code page in a comment', Buffer.from('# \xfc\nA=1\n', 'latin1'), undefined],
])('the parts of an environment file that systemd ignores are detected: %s', (_, bytes, words) => {
  if (words === undefined) expect(describeContentIgnoredBySystemd(bytes)).toBeUndefined()
  else expect(describeContentIgnoredBySystemd(bytes)).toContain(words)
})
