import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { createLog } from '../app/log.ts'
import { createPainter, sanitizeForTerminal } from './text/paint.ts'

/** This text clears the screen (7-bit and 8-bit), overwrites its own line and reverses the text direction. */
const EVIL = 'a\u001b[2Jb\u009b2Jc\rd\u202ee'
const SHOWN = 'a\\u001b[2Jb\\u009b2Jc\\u000dd\\u202ee'

let server: Server
let directory: string
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'words-'))
  server = createServer((_, response) => {
    response.writeHead(503, { 'content-type': 'application/json' })
    response.end(JSON.stringify({ error: { code: 'x', sentence: EVIL } }))
  })
  await new Promise<void>((resolve) => server.listen(join(directory, 'control.sock'), resolve))
})
afterAll(async () => {
  await new Promise((resolve) => server.close(resolve))
  rmSync(directory, { recursive: true, force: true })
})

describe('untrusted text', () => {
  it('escape sequences in an error from the socket are neutralized', async () => {
    expect(await run(['status', '--state-directory', directory])).toEqual({ code: 69, out: '', err: `${SHOWN}\n` })
  })

  it('escape sequences in a usage error are neutralized', async () => {
    const { code, err } = await run(['status', `--${EVIL}`])
    expect([code, err.split('\n')[0]]).toEqual([64, `error: unknown option '--${SHOWN}'`])
  })

  it('only our own colour codes reach the terminal', () => {
    const text = `${createPainter(true)('green', 'up')} \u001b[31mdown\u001b[0m`
    expect(sanitizeForTerminal(text)).toBe('\u001b[32mup\u001b[0m \\u001b[31mdown\\u001b[0m')
  })

  it.each([
    ['for a machine', false],
    ['for a person', true],
  ])('escape sequences are neutralized in the log %s', (_, isTTY) => {
    const written: string[] = []
    const stream = { isTTY, write: (text: string) => written.push(text) } as unknown as NodeJS.WriteStream
    createLog('info', stream).info({ ups: EVIL }, `upsd says: ${EVIL}`)
    const text = written.join('')
    expect(text).not.toMatch(/[\u0080-\u009f\u202e\r]/)
    expect(text).not.toContain('\u001b[2J')
    expect(text).toContain('\\u009b2J')
    if (!isTTY) expect(JSON.parse(text)).toMatchObject({ ups: EVIL, msg: `upsd says: ${EVIL}` })
  })
})
