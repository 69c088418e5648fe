import { createInterface } from 'node:readline'
import { escapeInvisible } from '../core/visible.ts'

/** Asks a yes/no question, and returns true only for an explicit yes. */
export async function askYesNo(question: string): Promise<boolean> {
  return /^(y|yes)$/i.test(await askLine(`${question} [y/N]`))
}

/** Prompts on standard error to keep standard output clean. Returns an empty string if the user cancels. */
export function askLine(question: string): Promise<string> {
  const lines = createInterface({ input: process.stdin, output: process.stderr })
  return new Promise((resolve) => {
    lines.once('close', () => resolve(''))
    lines.once('SIGINT', () => lines.close())
    lines.question(`${escapeInvisible(question)} `, (answer) => {
      resolve(answer.trim())
      lines.close()
    })
  })
}

/** Prompts without echoing the input. Returns undefined if the user cancels with Ctrl-C or Ctrl-D. */
export function askSecret(question: string): Promise<string | undefined> {
  const { stdin, stderr } = process
  // Turn off echo before prompting, so that input typed immediately is not shown.
  stdin.setRawMode(true)
  stderr.write(`${escapeInvisible(question)}: `)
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
