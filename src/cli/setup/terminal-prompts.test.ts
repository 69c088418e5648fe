import { PassThrough } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { stripVTControlCharacters } from 'node:util'
import { encode } from 'uqr'
import { expect, test } from 'vitest'
import { createTerminalPrompts } from './terminal-prompts.ts'

const readAll = (output: PassThrough) => String(output.read(output.readableLength) ?? '')

test.each([
  ['y\r', false, true],
  ['Yes\r', false, true],
  ['n\r', true, false],
  ['no\r', true, false],
  ['\r', true, true],
  ['\r', false, false],
  ['j\r\x7fy\r', false, true],
  ['\x03', true, undefined],
])('typing %j answers one question (default %s) and leaves the next one open', async (keys, initial, expected) => {
  const input = new PassThrough()
  const prompts = createTerminalPrompts(input, new PassThrough().resume())
  const answers = prompts.confirm('Sure?', initial).then(async (answer) => [answer, await prompts.secret('Password')])
  for (const key of `${keys}secret\r`) {
    input.write(key)
    await setImmediate()
  }
  expect(await answers).toEqual([expected, 'secret'])
})

test.each([
  [[], [], 'Nothing is selected.'],
  [[' '], ['3'], 'Selected: Outlet 3.'],
  [['\x1b[B', ' '], ['4'], 'Selected: Outlet 4.'],
])('the row under the cursor is not ticked, and %j selects %j and says so', async (keys, expected, summary) => {
  const [input, output] = [new PassThrough(), new PassThrough()]
  const choices = ['3', '4'].map((value) => ({ value, label: `Outlet ${value}` }))
  const answer = createTerminalPrompts(input, output).multiselect('Which outlets?', choices, [])
  const readScreen = () => stripVTControlCharacters(readAll(output))
  expect(readScreen()).toMatch(/> \[ \] Outlet 3\n.* {3}\[ \] Outlet 4\n.*Nothing is selected\./)
  for (const key of keys) {
    input.write(key)
    await setImmediate()
  }
  readAll(output)
  input.write('\r')
  expect(await answer).toEqual(expected)
  expect(readScreen()).toContain(summary)
})

test.each([
  ['no key', '', true],
  ['Enter', '\r', false],
  ['Ctrl-C', '\x03', undefined],
])('a wait shows its progress, and %s during it does not answer the next question', async (_, key, expected) => {
  const [input, output] = [new PassThrough(), new PassThrough()]
  const prompts = createTerminalPrompts(input, output)
  async function* progress() {
    yield '1 of 2 guests'
    input.write(key)
    await setImmediate()
    yield '2 of 2 guests'
  }
  expect(await prompts.wait(progress())).toBe(expected)
  expect(readAll(output)).toContain('1 of 2 guests (Enter to skip)')
  const next = prompts.text('Name')
  input.write('nas\r')
  expect(await next).toBe('nas')
})

test.each([true, false])(
  'a QR code keeps its modules, and sets its own colours if the terminal has any (%s)',
  (hasColours) => {
    const link = `ntfy://ntfy.sh/watchdog-${'5a'.repeat(16)}`
    const output = Object.assign(new PassThrough(), { hasColors: () => hasColours })
    createTerminalPrompts(new PassThrough(), output).print('qr-code', link)
    const lines = readAll(output).split('\n').slice(1, -1)
    expect(lines.filter((line) => line.includes('[38;5;231;48;5;16m'))).toHaveLength(hasColours ? 19 : 0)
    const isDarkByRow = lines
      .map((line) => [...stripVTControlCharacters(line).slice(3)])
      .flatMap((cells) => [cells.map((cell) => ' ▄'.includes(cell)), cells.map((cell) => ' ▀'.includes(cell))])
    expect(isDarkByRow.slice(0, -1)).toEqual(encode(link, { border: 2 }).data)
  },
)
