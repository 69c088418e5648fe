import { expect, test } from 'vitest'
import { buildProgram } from './program.ts'
import { NULL_CLI, renderCliReference } from './reference.ts'

test('--help lists the commands in groups of at most ten, and docs/cli.md has the same groups', () => {
  const program = buildProgram(NULL_CLI)
  const listed = program
    .helpInformation()
    .split('\n\n')
    .filter((block) => /^.+:\n {2}\w/.test(block))
    .map((block) => ({ title: block.split(':')[0], names: block.match(/(?<=^ {2})(?!help )[\w-]+/gm) ?? [] }))
  expect(listed.flatMap(({ names }) => names)).toEqual(program.commands.map((command) => command.name()))
  expect(listed.filter(({ names }) => names.length > 10)).toEqual([])
  expect(renderCliReference().match(/^#{2,3} .+/gm)).toEqual(
    listed.flatMap(({ title, names }) => [`## ${title}`, ...names.map((name) => `### ${name}`)]),
  )
})

test('--help begins with the three commands that an owner needs', () => {
  const help: string[] = []
  buildProgram(NULL_CLI)
    .configureOutput({ writeOut: (text) => help.push(text) })
    .outputHelp()
  expect(
    help
      .join('')
      .split('Usage:')[0]
      ?.match(/(?<=^ {2})\w+/gm),
  ).toEqual(['setup', 'status', 'events'])
})
