import { expect, it } from 'vitest'
import { reflowHelpText } from './help-text.ts'

const PROSE =
  'This line of a source ends at its edge, after a hundred letters and more, and its last word is not its end:\nit goes on here.'

it('help paragraphs are rewrapped, and examples keep their lines', () => {
  expect(reflowHelpText(`${PROSE}\n\nExamples:\n  one\n  two`, 60).split('\n')).toEqual([
    'This line of a source ends at its edge, after a hundred',
    'letters and more, and its last word is not its end: it goes',
    'on here.',
    '',
    'Examples:',
    '  one',
    '  two',
  ])
})

it('a long example command is wrapped so that it can still be copied', () => {
  expect(reflowHelpText('  program outlets off pve3 --for 2h --reason "new disk"', 50)).toBe(
    '  program outlets off pve3 --for 2h --reason \\\n    "new disk"',
  )
})
