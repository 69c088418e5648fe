import { createInterface } from 'node:readline'
import { escapeInvisible } from '../core/escape.ts'

/** Asks a yes/no question, and returns true only for an explicit yes. */
export async function promptYesNo(question: string): Promise<boolean> {
  return /^(y|yes)$/i.test(await promptLine(`${question} [y/N]`))
}

/** Prompts on standard error to keep standard output clean. Returns an empty string if the user cancels. */
export function promptLine(question: string): Promise<string> {
  const readline = createInterface({ input: process.stdin, output: process.stderr })
  return new Promise((resolve) => {
    readline.once('close', () => resolve(''))
    readline.once('SIGINT', () => readline.close())
    readline.question(`${escapeInvisible(question)} `, (answer) => {
      resolve(answer.trim())
      readline.close()
    })
  })
}

/** Prompts without echoing the input. Returns undefined if the user cancels with Ctrl-C or Ctrl-D. */
export function promptSecret(question: string): Promise<string | undefined> {
  const { stdin, stderr } = process
  // Turn off echo before prompting, so that input typed immediately is not shown.
  stdin.setRawMode(true)
  stderr.write(`${escapeInvisible(question)}: `)
  stdin.setEncoding('utf8')
  stdin.resume()
  return new Promise((resolve) => {
    let input = ''
    const done = (value: string | undefined) => {
      stdin.off('data', onData)
      stdin.setRawMode(false)
      stdin.pause()
      stderr.write('\n')
      resolve(value)
    }
    const onData = (chunk: string) => {
      for (const key of chunk) {
        if (key === '\r' || key === '\n') return done(input)
        if (key === '\u0003' || key === '\u0004') return done(undefined)
        input = key === '\u007f' || key === '\b' ? [...input].slice(0, -1).join('') : input + key
      }
    }
    stdin.on('data', onData)
  })
}
