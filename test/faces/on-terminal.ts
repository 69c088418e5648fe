import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { MAIN } from './program.ts'

const SCRIPT = ['/usr/bin/script', '/bin/script'].find(existsSync)
export const missingTerminal =
  SCRIPT === undefined ? 'the program `script` (util-linux), which gives a terminal, is not here' : undefined

export type OnTerminal = { output: () => string; type: (keys: string) => void; ended: Promise<number | null> }

/** Runs the real program on a pseudo-terminal. */
export function onTerminal(args: readonly string[], env: Readonly<Record<string, string>> = {}): OnTerminal {
  const words = [process.execPath, '--disable-warning=ExperimentalWarning', MAIN, ...args].map((word) => `'${word}'`)
  const child = spawn(SCRIPT ?? 'script', ['-qefc', words.join(' '), '/dev/null'], {
    env: {
      PATH: process.env.PATH ?? '',
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
      HOME: '/nonexistent',
      TERM: 'xterm',
      TZ: 'UTC',
      SHELL: '/bin/sh',
      ...env,
    },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  let text = ''
  child.stdout.setEncoding('utf8').on('data', (chunk) => {
    text += chunk
  })
  return {
    output: () => text,
    type: (keys) => child.stdin.write(keys),
    ended: new Promise((resolve) => child.on('close', resolve)),
  }
}
