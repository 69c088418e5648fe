import { setTimeout } from 'node:timers/promises'
import { type DecodedText, decodeTextStrictly } from '../../config/text-encoding.ts'
import { readFileBounded } from '../../io/process/read-bounded.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { readInput } from '../read-input.ts'
import type { Terminal } from '../terminal.ts'
import { formatFlag, GENERAL_OPTIONS, type OptionsOfType, type SetupOptions } from './options.ts'

const MAX_SECRET_BYTES = 64 * 1024
const SKIP_CHECK_INTERVAL_MS = 200
const PIPE_TIMEOUT_MS = 60_000

export type Choice<Value extends string = string> = {
  readonly value: Value
  readonly label: string
  readonly hint?: string
}

/**
 * The style of a printed message. The `copy` style is for text that the user will copy, so it is neither wrapped nor
 * decorated. The `qr-code` style draws the text as a QR code, and needs a terminal.
 */
export type MessageStyle = 'title' | 'heading' | 'plain' | 'good' | 'warning' | 'error' | 'copy' | 'qr-code' | 'end'

/** The interactive terminal prompts. Each method returns undefined if the user cancels. */
export interface Prompts {
  text(message: string, initial?: string): Promise<string | undefined>
  secret(message: string): Promise<string | undefined>
  confirm(message: string, initial: boolean): Promise<boolean | undefined>
  select(message: string, choices: readonly Choice[], initial?: string): Promise<string | undefined>
  multiselect(message: string, choices: readonly Choice[], initial: readonly string[]): Promise<string[] | undefined>
  /** Shows the newest line of `progress` until that ends. Returns false if the user skips the wait. */
  wait(progress: AsyncIterable<string>): Promise<boolean | undefined>
  print(tone: MessageStyle, text: string): void
}

/**
 * Thrown to abort `setup` before anything is written. Dozens of prompts can abort the run, so throwing is simpler than
 * returning an error from each.
 */
export class SetupAbortedError extends Error {
  readonly exit: ExitStatus

  constructor(exit: ExitStatus, sentence: string) {
    super(sentence)
    this.exit = exit
  }
}

/** Thrown to skip the current step and undo its changes. */
export class StepSkippedError extends Error {}

type Question<Option, Value> = {
  /**
   * The command-line option that answers the question. A question without an option may only be asked interactively.
   */
  readonly option?: Option
  /** The answer to use if the option is not given and there is no terminal. If unset, a missing answer is an error. */
  readonly unattendedDefault?: Value
}

/**
 * Gets the answers to setup questions from command-line flags, or prompts for them. Each flag is used only once. If a
 * step fails with the flag's value, the retry prompts the user instead.
 */
export class Dialogue {
  /** The options. Reading one counts as using it, so call `has` to find out only whether it was passed. */
  readonly options: SetupOptions
  readonly #terminal: Terminal
  readonly #prompts: Prompts | undefined
  readonly #unusedOptions: Record<string, unknown>
  readonly #readOptions = new Set<PropertyKey>(GENERAL_OPTIONS)
  #hasReadStdin = false

  constructor(terminal: Terminal, options: SetupOptions, prompts: Prompts | undefined) {
    this.#terminal = terminal
    this.#prompts = prompts
    this.#unusedOptions = { ...options }
    this.options = new Proxy(
      { ...options },
      {
        get: (target, option) => {
          this.#readOptions.add(option)
          return Reflect.get(target, option)
        },
      },
    )
  }

  /** Returns the flags that have neither answered a question nor been read, without their values. */
  listUnusedFlags(): string[] {
    return Object.entries(this.#unusedOptions)
      .filter(([option, value]) => value !== undefined && !this.#readOptions.has(option))
      .map(([option, value]) => formatFlag(option as keyof SetupOptions, value))
  }

  /** Returns a dialogue that ignores the options. */
  withoutOptions(): Dialogue {
    return new Dialogue(this.#terminal, {}, this.#prompts)
  }

  /** Goes on as if these options had been passed. */
  addOptions(options: SetupOptions): void {
    Object.assign(this.options, options)
    Object.assign(this.#unusedOptions, options)
  }

  get canPrompt(): boolean {
    return this.#prompts !== undefined
  }

  /** Whether a person answers the questions. `--yes` marks a script, even on a terminal. */
  get isAttended(): boolean {
    return this.canPrompt && this.options.yes !== true
  }

  has(option: keyof SetupOptions): boolean {
    return this.#unusedOptions[option] !== undefined
  }

  hasAnyOption(...options: readonly (keyof SetupOptions)[]): boolean {
    return options.some((option) => this.has(option))
  }

  consumeOption<Option extends keyof SetupOptions>(option: Option | undefined): SetupOptions[Option] | undefined {
    if (option === undefined) return undefined
    const value = this.#unusedOptions[option] as SetupOptions[Option]
    this.#unusedOptions[option] = undefined
    return value
  }

  print(tone: MessageStyle, text: string): void {
    if (this.#prompts !== undefined) this.#prompts.print(tone, text)
    else if (tone === 'warning' || tone === 'error') this.#terminal.err(text)
    else if (tone === 'copy') this.#terminal.raw(`${text}\n`)
    else this.#terminal.out(tone === 'heading' ? `\n${text}` : text)
  }

  async text(message: string, question: Question<OptionsOfType<string>, string> & { initialValue?: string } = {}) {
    const answer =
      this.consumeOption(question.option) ??
      (await this.#prompt(message, question, (prompts) => prompts.text(message, question.initialValue)))
    return answer.trim()
  }

  /**
   * Asks for a secret. The option takes a file path, so that the secret does not appear in `ps` or the shell history.
   */
  async secret(message: string, question: Question<OptionsOfType<string>, string> = {}): Promise<string> {
    const file = this.consumeOption(question.option)
    if (file === undefined || question.option === undefined)
      return this.#prompt(message, question, (prompts) => prompts.secret(message))
    return this.#readSecret(formatFlag(question.option), file)
  }

  async confirm(message: string, initial: boolean, question: Question<OptionsOfType<boolean>, boolean> = {}) {
    return (
      this.consumeOption(question.option) ??
      this.#prompt(message, question, (prompts) => prompts.confirm(message, initial))
    )
  }

  async select<const Value extends string>(
    message: string,
    choices: readonly Choice<Value>[],
    question: Question<OptionsOfType<string>, Value> & {
      initialValue?: Value
      normalize?: (flag: string) => string
    } = {},
  ): Promise<Value> {
    const flagValue = this.consumeOption(question.option)
    if (flagValue !== undefined)
      return this.#validateChoice(choices, question.normalize?.(flagValue) ?? flagValue, question.option)
    return (await this.#prompt<string>(message, question, (prompts) =>
      prompts.select(message, choices, question.initialValue),
    )) as Value
  }

  async multiselect<const Value extends string>(
    message: string,
    choices: readonly Choice<Value>[],
    question: Question<OptionsOfType<string>, readonly Value[]> & { initialValue: readonly Value[] },
  ): Promise<readonly Value[]> {
    const flagValue = this.consumeOption(question.option)
    if (flagValue !== undefined)
      return splitList(flagValue).map((item) => this.#validateChoice(choices, item, question.option))
    return (await this.#prompt<readonly string[]>(message, question, (prompts) =>
      prompts.multiselect(message, choices, question.initialValue),
    )) as Value[]
  }

  /** Returns whether `progress` has ended. Without a terminal, nothing waits. */
  wait(progress: AsyncIterable<string>): Promise<boolean> {
    return this.#prompt('', { unattendedDefault: false }, (prompts) => prompts.wait(progress))
  }

  /** Shows `message` while `work` runs. If the user skips the wait, this aborts the work and returns undefined. */
  async waitFor<Value>(message: string, work: (signal: AbortSignal) => Promise<Value>): Promise<Value | undefined> {
    const controller = new AbortController()
    const result = work(controller.signal)
    const hasEnded = result.then(() => true)
    async function* progress() {
      do yield message
      while (!(await Promise.race([hasEnded, setTimeout(SKIP_CHECK_INTERVAL_MS, false)])))
    }
    try {
      return (await this.wait(progress())) ? await result : undefined
    } finally {
      controller.abort()
    }
  }

  async #prompt<Value>(
    message: string,
    { option, unattendedDefault }: Question<keyof SetupOptions, Value>,
    showPrompt: (prompts: Prompts) => Promise<Value | undefined>,
  ): Promise<Value> {
    if (this.#prompts !== undefined) {
      const answer = await showPrompt(this.#prompts)
      if (answer === undefined) throw new SetupAbortedError('interrupted', 'Cancelled.')
      return answer
    }
    if (unattendedDefault !== undefined) return unattendedDefault
    const question = message.replace(/ \([^()]*\)$/, '')
    const remedy = option === undefined ? 'Run setup in a terminal.' : `Provide the answer with ${formatFlag(option)}.`
    throw new SetupAbortedError('usage', `Cannot ask "${question}" without a terminal. ${remedy}`)
  }

  #validateChoice<Value extends string>(
    choices: readonly Choice<Value>[],
    flagValue: string,
    option?: keyof SetupOptions,
  ): Value {
    const choice = choices.find(({ value }) => value === flagValue)
    if (choice !== undefined) return choice.value
    const expected = choices.map(({ value }) => value).join(', ')
    throw new SetupAbortedError('usage', `${option && formatFlag(option)} ${flagValue}: expected one of ${expected}.`)
  }

  async #readSecret(flag: string, file: string): Promise<string> {
    if (file === '-' && this.#hasReadStdin)
      throw new SetupAbortedError('usage', `${flag}: only one secret can come from standard input.`)
    this.#hasReadStdin ||= file === '-'
    let decoded: DecodedText
    try {
      decoded = decodeTextStrictly(
        file === '-'
          ? await readInput(file, MAX_SECRET_BYTES)
          : readFileBounded(file, MAX_SECRET_BYTES, PIPE_TIMEOUT_MS),
      )
    } catch (error) {
      // The file name is not shown, because the user may have passed the secret itself by mistake.
      const { code } = error as NodeJS.ErrnoException
      throw new SetupAbortedError(
        'usage',
        `Could not read the file passed to ${flag} (${code}). Specify a file that contains the secret.`,
      )
    }
    if (!decoded.ok)
      throw new SetupAbortedError('usage', `Could not read the file passed to ${flag}: ${decoded.sentence}.`)
    const secret = decoded.text.replace(/^\uFEFF|[\r\n]+$/g, '')
    if (secret === '') throw new SetupAbortedError('usage', `The file passed to ${flag} is empty.`)
    return secret
  }
}

export function splitList(text: string): string[] {
  return text.split(/[\s,]+/).filter((item) => item !== '')
}
