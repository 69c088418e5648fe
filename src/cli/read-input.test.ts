import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { describeInputError, readInput } from './read-input.ts'

test('standard input is read to its end although the pipe is empty at first', async () => {
  const script = `
    import { readInput } from '${new URL('read-input.ts', import.meta.url)}'
    process.stdin.isTTY
    const reading = readInput('-')
    console.error('reading')
    process.stdout.write(await reading)`
  const child = spawn(process.execPath, ['--no-warnings', '--input-type=module', '--eval', script])
  await once(child.stderr, 'data')
  const input = 'late '.repeat(100_000)
  child.stdin.end(input)
  expect(await text(child.stdout)).toBe(input)
})

test('an endless input is refused, and the reason names the limit', async () => {
  expect(await readInput('/dev/zero').catch(describeInputError)).toBe('it is larger than 64 MiB')
})
