import { createInterface } from 'node:readline'
import { visible } from '../core/visible.ts'

/** True only for a clear yes. */
export async function askYes(question: string): Promise<boolean> {
  return /^(y|yes)$/i.test(await askLine(`${question} [y/N]`))
}

/** Asks on standard error, so that the answer to a command stays clean. Empty where the person gives up. */
export function askLine(question: string): Promise<string> {
  const lines = createInterface({ input: process.stdin, output: process.stderr })
  return new Promise((resolve) => {
    lines.once('close', () => resolve(''))
    lines.once('SIGINT', () => lines.close())
    lines.question(`${visible(question)} `, (answer) => {
      resolve(answer.trim())
      lines.close()
    })
  })
}

/** Asks without showing what is typed; undefined where the person gives up (Ctrl-C, Ctrl-D). */
export function askSecret(question: string): Promise<string | undefined> {
  const { stdin, stderr } = process
  // First of all: whoever types as soon as they are asked must not see it.
  stdin.setRawMode(true)
  stderr.write(`${visible(question)}: `)
  stdin.setEncoding('utf8')
  stdin.resume()
  return new Promise((resolve) => {
    let typed = ''
    const done = (value: string | undefined) => {
      stdin.off('data', onData)
      stdin.setRawMode(false)
      stdin.pause()
      stderr.write('\n')
      resolve(value)
    }
    const onData = (chunk: string) => {
      for (const key of chunk) {
        if (key === '\r' || key === '\n') return done(typed)
        if (key === '\u0003' || key === '\u0004') return done(undefined)
        typed = key === '\u007f' || key === '\b' ? [...typed].slice(0, -1).join('') : typed + key
      }
    }
    stdin.on('data', onData)
  })
}
