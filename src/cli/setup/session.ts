import { dirname, join, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { loadConfiguration } from '../../app/configuration/load.ts'
import type { AdminSession } from '../../app/setup/cluster-discovery.ts'
import { ConfigurationDraft } from '../../app/setup/draft.ts'
import type { Installation } from '../../app/setup/installation.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { LoadResult } from '../../config/load.ts'
import { SERVICE_CONFIG_FILE } from '../../config/locate.ts'
import { formatProblems } from '../../config/problem.ts'
import type { MachineFacts } from '../../config/risks/rule.ts'
import { normalizePastedText } from '../../config/typos/normalize.ts'
import { readDocument } from '../../config/yaml/document.ts'
import { shellQuote } from '../../core/escape.ts'
import type { Failure, Result } from '../../core/result.ts'
import type { DiscoveryNetwork } from '../../ports/power-device.ts'
import type { Cli } from '../cli.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { type Dialogue, SetupAbortedError } from './dialogue.ts'
import type { SetupOptions } from './options.ts'

const NEW_CONFIG_TEMPLATE = `# proxmox-watchdog configuration. Edit this file manually or with \`proxmox-watchdog setup STEP\`.
# docs/configuration.md describes every key, and \`proxmox-watchdog config check\` reports errors and risks.

# In dry-run mode, the watchdog only reports what it would do. To let it take action, run \`proxmox-watchdog setup act\`.
mode: dry-run
http: { listen: 127.0.0.1 }
`

/** Facts about this machine, and the networks to search for power devices. */
export type SetupEnvironment = {
  readonly machine: MachineFacts
  readonly networks: readonly DiscoveryNetwork[]
  /** Returns the ARP cache as a map from IP address to MAC address. */
  readonly readMacAddresses?: () => ReadonlyMap<string, string>
  /** Starts or restarts a watchdog that is not a systemd service. Only the lab can do that. */
  readonly startWatchdog?: () => Promise<{ readonly ok: boolean; readonly sentence: string }>
}

export type ReplacedToken = { readonly cluster: string; readonly id: string; readonly successorId: string }

export type SetupResult<Value = unknown> = Result<Value, Failure<{ exit?: ExitStatus }>>

export function setupFailure(sentence: string, exit: ExitStatus = 'usage'): Failure<{ exit: ExitStatus }> {
  return { ok: false, exit, sentence }
}

/** Quotes a path for the shell if necessary. */
export function quotePath(path: string): string {
  return /^[\w./@+-]+$/.test(path) ? path : shellQuote(path)
}

/**
 * The state shared by the steps of one `setup` run. The steps edit `draft`, and do not change anything that a running
 * watchdog reads.
 */
export class SetupSession {
  readonly cli: Cli
  readonly options: SetupOptions
  readonly dialogue: Dialogue
  readonly installation: Installation
  readonly environment: SetupEnvironment
  readonly draft: ConfigurationDraft
  /** The logged-in administrator sessions, keyed by the cluster's name in the configuration. */
  readonly adminSessions = new Map<string, AdminSession>()
  /**
   * The clusters that setup has connected to. Their privileges are always checked before saving, even if their features
   * have not changed.
   */
  readonly visitedClusters = new Set<string>()
  /** The power devices whose outlets this run has assigned. */
  readonly assignedDevices = new Set<string>()
  /** The commands to suggest at the end, each with its purpose. */
  readonly suggestedCommands = new Map<string, string>()
  /** The channels whose test ring has reached the owner. */
  readonly rungChannels = new Set<string>()
  /** The host on which `setup` is running, either directly or inside a guest. */
  localHostName: string | undefined
  /** The web UI account to create when the changes are saved. */
  login: { readonly name: string; readonly password: string } | undefined
  /** The tokens to delete once the watchdog uses their successors. */
  readonly replacedTokens: ReplacedToken[] = []
  #lastLoad: { readonly text: string; readonly result: LoadResult } | undefined

  constructor(
    cli: Cli,
    options: SetupOptions,
    dialogue: Dialogue,
    installation: Installation,
    surroundings: SetupEnvironment,
  ) {
    this.environment = surroundings
    this.cli = cli
    this.options = options
    this.dialogue = dialogue
    this.installation = installation
    this.draft = new ConfigurationDraft(
      installation.original === undefined ? NEW_CONFIG_TEMPLATE : this.#normalizeText(installation.original),
    )
    if (installation.original !== undefined) return
    // Only the system service can use the default state directory, so other installations keep their state next to the
    // configuration file.
    const defaultStateDirectory =
      installation.file === SERVICE_CONFIG_FILE ? undefined : join(dirname(installation.file), 'state')
    const stateDirectory = cli.globalOptions().stateDirectory ?? defaultStateDirectory
    if (stateDirectory !== undefined) this.draft.set(['stateDirectory'], resolve(stateDirectory))
  }

  /** Returns the draft as the watchdog would load it. */
  configuration(): Configuration {
    const loaded = this.#load()
    if (!loaded.ok) throw new SetupAbortedError('configuration', loaded.sentence)
    return loaded.configuration
  }

  /**
   * Runs `action` until it succeeds and leaves the draft configuration valid. The changes made by a failed attempt are
   * undone. If the user cannot be prompted, the first failure aborts setup.
   */
  async attempt<Value>(action: () => Promise<SetupResult<Value>>): Promise<Readonly<Value>> {
    for (;;) {
      const undo = this.checkpoint()
      const result = await action()
      const loaded = result.ok ? this.#load() : result
      if (result.ok && loaded.ok) return result
      undo()
      const { exit = 'unavailable', sentence } = loaded as Failure<{ exit?: ExitStatus }>
      if (!this.dialogue.canPrompt) throw new SetupAbortedError(exit, sentence)
      this.dialogue.print('error', sentence)
    }
  }

  /** Returns a function that restores the draft to its current state and discards any secrets added in the meantime. */
  checkpoint(): () => void {
    const undos = [this.draft.checkpoint(), this.installation.checkpoint()]
    return () => {
      for (const undo of undos) undo()
    }
  }

  /** Stores a secret and returns the `{ file }` reference to put in the configuration. */
  storeSecret(name: string, secret: string): { readonly file: string } {
    return { file: this.installation.addFile(name, secret) }
  }

  /** Tells a person at the terminal how to replace or remove what a step has set up before. */
  suggestReplacing(step: string, names: readonly string[]): void {
    if (!this.dialogue.canPrompt || names.length === 0 || this.options.replace !== undefined) return
    const command = this.command(`setup ${step} --replace NAME`)
    this.dialogue.print(
      'plain',
      `To replace ${names.join(' or ')}, run \`${command}\`. To remove it, pass --remove NAME.`,
    )
  }

  /** Returns the command line that the user must type to run proxmox-watchdog with `args` on this installation. */
  command(args: string): string {
    const { kind, file } = this.installation
    const configFlag = this.cli.globalOptions().config === undefined ? '' : ` --config ${quotePath(file)}`
    if (kind === 'container') return `docker compose exec watchdog proxmox-watchdog ${args}`
    return `${kind === 'service' && this.cli.env.SUDO_USER ? 'sudo ' : ''}proxmox-watchdog ${args}${configFlag}`
  }

  /**
   * Returns the configuration text that the watchdog actually parses. If a file is invalid as written, the watchdog
   * first normalizes its line endings and removes invisible characters. Setup must edit the normalized text, because
   * editing the original would lose settings.
   */
  #normalizeText(original: string): string {
    const load = (text: string) => loadConfiguration({ file: this.installation.file, text, env: this.cli.env })
    const loaded = load(original)
    if (!loaded.ok) throw new SetupAbortedError('configuration', formatProblems(loaded.problems))
    const cleaned = normalizePastedText(original)
    const parseData = (text: string) => readDocument(text, '').document?.data
    if (isDeepStrictEqual(parseData(original), parseData(cleaned))) return original
    const cleanedResult = load(cleaned)
    return cleanedResult.ok && isDeepStrictEqual(cleanedResult.rawConfiguration.data, loaded.rawConfiguration.data)
      ? cleaned
      : original
  }

  #load(): SetupResult<{ configuration: Configuration }> {
    const text = this.draft.text()
    if (this.#lastLoad?.text !== text) {
      this.#lastLoad = { text, result: loadConfiguration({ file: this.installation.file, text, env: this.cli.env }) }
    }
    const { result } = this.#lastLoad
    if (!result.ok) return setupFailure(formatProblems(result.problems), 'configuration')
    const { stateDirectory = result.configuration.stateDirectory } = this.cli.globalOptions()
    return { ok: true, configuration: { ...result.configuration, stateDirectory: resolve(stateDirectory) } }
  }
}
