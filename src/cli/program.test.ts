import { expect, test } from 'vitest'
import { buildProgram } from './program.ts'
import { NULL_CLI, renderCliReference } from './reference.ts'

/** Returns what the program prints before it exits. */
function printFor(...args: string[]): string {
  let printed = ''
  const write = (text: string) => {
    printed += text
  }
  const program = buildProgram(NULL_CLI)
  for (const command of [program, ...program.commands])
    command.exitOverride().configureOutput({ writeOut: write, writeErr: write })
  expect(() => program.parse(args, { from: 'user' })).toThrow()
  return printed
}

test('help --all lists the commands in groups of at most ten, and docs/cli.md has the same groups', () => {
  const program = buildProgram(NULL_CLI)
  const listed = printFor('help', '--all')
    .split('\n\n')
    .filter((block) => /^.+:\n {2}\w/.test(block))
    .map((block) => ({ title: block.split(':')[0], names: block.match(/(?<=^ {2})[\w-]+/gm) ?? [] }))
  expect(listed.flatMap(({ names }) => names)).toEqual(program.commands.map((command) => command.name()))
  expect(listed.filter(({ names }) => names.length > 10)).toEqual([])
  expect(renderCliReference().match(/^#{2,3} .+/gm)).toEqual(
    listed.flatMap(({ title, names }) => [`## ${title}`, ...names.map((name) => `### ${name}`)]),
  )
})

test.each(['--help', 'help'])('%s lists ten everyday commands, and says how to see the others', (argument) => {
  const help = printFor(argument)
  expect(help.match(/(?<=^ {2})\w+/gm)?.join(' ')).toBe(
    'setup status events guests backups alerts pause resume support lab help',
  )
  expect(help).toContain('help --all')
})

test('a command that --help leaves out keeps its help, and is suggested after a typo', () => {
  expect(printFor('help', 'outlets')).toMatch(/^Usage: proxmox-watchdog outlets .* verify /s)
  expect(printFor('outlet')).toContain('Did you mean outlets?')
})
