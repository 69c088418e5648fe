import { X509Certificate } from 'node:crypto'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { checkCluster } from '../../src/app/proxmox/check.ts'
import { configuredClusters } from '../../src/app/proxmox/configured-clusters.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import { NULL_CLI } from '../../src/cli/reference.ts'
import type { Choice, Prompts } from '../../src/cli/setup/dialogue.ts'
import type { SetupOptions, StepArgument } from '../../src/cli/setup/options.ts'
import { runSetup } from '../../src/cli/setup/run.ts'
import type { SetupEnvironment } from '../../src/cli/setup/session.ts'
import { LAB_ROOT, type Lab, type LabOptions, startLab } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'
import { reserveSubnet } from '../support/lab/network.ts'

/** The answers that press Enter and Ctrl-C. */
export const [ENTER, CANCEL] = [Symbol('Enter'), Symbol('Ctrl-C')]

/** A part of a question, and the answer to it. A function is called when the question is asked. */
export type Exchange = readonly [question: string, answer: string | boolean | string[] | symbol | (() => unknown)]

/** A lab and an empty folder, in which `setup` runs inside the test's process. */
export class SetupSite {
  readonly lab: Lab
  readonly network: string
  readonly folder = mkdtempSync(join(tmpdir(), 'watchdog-setup-'))
  readonly file = join(this.folder, 'config.yaml')
  environment: SetupEnvironment = { machine: {}, networks: [] }
  /** The choices of each question with one answer that the last run has asked. */
  selections: readonly (readonly Choice[])[] = []
  /** The environment variables that `setup` sees. */
  variables: Record<string, string> = {}

  private constructor(lab: Lab, network: string) {
    this.lab = lab
    this.network = network
  }

  static async open(options: Partial<LabOptions> = {}): Promise<SetupSite> {
    const network = options.network ?? (await reserveSubnet())
    const proxmox = {
      hasPerNodeCertificates: true,
      delays: { loginFailureDelayMs: 0, unreachableNodeDelayMs: 0, proxyTimeoutMs: 0 },
      ...options.proxmox,
    }
    const site = new SetupSite(await startLab({ spec: homeLabWithUps(), network, ...options, proxmox }), network)
    onTestFinished(async () => {
      await site.lab.stop()
      rmSync(site.folder, { recursive: true, force: true })
    })
    return site
  }

  get access() {
    return this.lab.proxmox().accessControl
  }

  address(host = 'pve1'): string {
    return this.lab.state().hosts.find(({ name }) => name === host)!.address
  }

  fingerprint(host = 'pve1'): string {
    return new X509Certificate(this.lab.proxmox().getCertificate(host)).fingerprint256
  }

  /** Writes a file for an option such as `--password-file`. */
  secret(text: string): string {
    const file = join(this.folder, `input-${readdirSync(this.folder).length}`)
    writeFileSync(file, `${text}\n`)
    return file
  }

  /** The options that connect the cluster as root without a question. */
  asRoot(): SetupOptions {
    const passwordFile = this.secret(LAB_ROOT.password)
    return { address: this.address(), fingerprint: this.fingerprint(), passwordFile, yes: true }
  }

  /** The answers that lead to the question of how to get a token. */
  trusting(): Exchange[] {
    return [
      ['Address of one Proxmox node', this.address()],
      ['your node’s certificate', true],
    ]
  }

  text(): string {
    return existsSync(this.file) ? readFileSync(this.file, 'utf8') : ''
  }

  written() {
    return parse(this.text())
  }

  /** Returns the content of every file that `setup` has written. */
  files(): Record<string, string> {
    const entries = readdirSync(this.folder, { recursive: true, withFileTypes: true })
    const own = entries.filter((entry) => entry.isFile() && !entry.name.startsWith('input-'))
    return Object.fromEntries(own.map(({ name, parentPath }) => [name, readFileSync(join(parentPath, name), 'utf8')]))
  }

  /** Runs `proxmox check` on the written configuration. */
  async check() {
    const loaded = loadConfiguration({ file: this.file, env: {} })
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
    return checkCluster(configuredClusters(loaded.configuration)[0]!, new SystemClock())
  }

  /** Runs `setup`. With `script` it has a terminal, and must ask exactly these questions in this order. */
  async setup(step: StepArgument | undefined, options: SetupOptions, script?: readonly Exchange[]) {
    let output = ''
    const print = (text: string) => {
      output += `${text}\n`
    }
    const left = [...(script ?? [])]
    const answer = async (message: string, initial: unknown) => {
      print(`? ${message}`)
      const [question, given] = left.shift() ?? ['no further question', CANCEL]
      if (!message.includes(question)) throw new Error(`Expected "${question}" after:\n${output}`)
      const value = typeof given === 'function' ? await given() : given
      return (value === ENTER ? initial : value === CANCEL ? undefined : value) as never
    }
    const selections: (readonly Choice[])[] = []
    this.selections = selections
    const prompts: Prompts = {
      text: (message, initial = '') => answer(message, initial),
      secret: (message) => answer(message, ''),
      confirm: answer,
      select(message, choices: readonly Choice[], initial) {
        selections.push(choices)
        return answer(message, initial ?? choices[0]?.value)
      },
      multiselect: (message, choices, initial) => {
        print(choices.map(({ label, hint }) => `${label} (${hint})`).join('\n'))
        return answer(message, initial)
      },
      // An exchange that names the wait skips it with ENTER, cancels it, or goes on waiting with `true`.
      async wait(progress) {
        for await (const line of progress) {
          print(line)
          const goesOn = left[0] !== undefined && line.includes(left[0][0]) ? await answer(line, false) : true
          if (goesOn !== true) return goesOn
        }
        return true
      },
      print: (_, text) => print(text),
    }
    const terminal = { ...NULL_CLI.terminal, out: print, raw: print, err: print }
    const cli = { ...NULL_CLI, env: this.variables, terminal, globalOptions: () => ({ config: this.file }) }
    const exit = await runSetup(cli, step, options, script && prompts, this.environment)
    if (left.length > 0) throw new Error(`"${left[0]?.[0]}" was not asked:\n${output}`)
    return { exit, output }
  }
}
