import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { MAIN } from './program.ts'

export type Ended = { readonly code: number | null; readonly out: string; readonly err: string }

/**
 * Runs the real program as a child process, in a clean environment so that the tester's settings cannot change its
 * output.
 */
export class CommandLine {
  readonly child: ChildProcessWithoutNullStreams
  readonly ended: Promise<Ended>
  out = ''
  err = ''

  constructor(args: readonly string[], env: Readonly<Record<string, string>> = {}, input?: string) {
    this.child = spawn(process.execPath, ['--disable-warning=ExperimentalWarning', MAIN, ...args], {
      env: {
        PATH: process.env.PATH ?? '',
        NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
        HOME: '/nonexistent',
        TZ: 'UTC',
        SUDO_USER: 'anna',
        ...env,
      },
      cwd: '/',
    })
    this.child.stdout.setEncoding('utf8').on('data', (chunk) => {
      this.out += chunk
    })
    this.child.stderr.setEncoding('utf8').on('data', (chunk) => {
      this.err += chunk
    })
    this.child.stdin.end(input)
    this.ended = new Promise((resolve) => {
      this.child.on('close', (code) => resolve({ code, out: this.out, err: this.err }))
    })
  }
}

export function run(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Ended> {
  return new CommandLine(args, env).ended
}
