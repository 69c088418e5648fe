import { createHash } from 'node:crypto'
import type { Configuration } from '../../config/configuration.ts'
import { secretsOf } from '../../config/secret.ts'
import { list } from '../../core/phrase.ts'
import type { ReloadAnswer } from '../../ports/daemon.ts'
import { environmentFileVersion } from './service.ts'

type Digests = Readonly<Record<string, string>>

/** Compares each reloaded configuration with the active one, so that a reload can report what changed. */
export class ConfigurationChanges {
  readonly #started: Configuration
  readonly #fixed: Digests
  #reloadable: Digests

  constructor(started: Configuration) {
    this.#started = started
    this.#fixed = fixedSettings(started)
    this.#reloadable = reloadableSettings(started)
  }

  /**
   * Returns the configuration to run after a reload. The HTTP listener and `pair` keep their old settings until a
   * restart, so that the audit checks the settings that are in effect.
   */
  effective(loaded: Configuration): Configuration {
    const { listen, port, tls } = this.#started.http
    return { ...loaded, pair: this.#started.pair, http: { ...loaded.http, listen, port, tls } }
  }

  /** Records that `loaded` has been applied, and returns the result of the reload. */
  record(loaded: Configuration): ReloadAnswer {
    const reloadable = reloadableSettings(loaded)
    const applied = changedKeys(this.#reloadable, reloadable)
    this.#reloadable = reloadable
    const needsRestart = [
      ...changedKeys(this.#fixed, fixedSettings(loaded)),
      ...missingVariables(loaded, this.#started),
    ]
    const note = needsRestart.length === 0 ? '' : ` Changes to ${list(needsRestart)} take effect at the next restart.`
    return { ok: true, sentence: `The new configuration has been applied.${note}`, applied, needsRestart }
  }
}

/** Returns the settings that are read only at startup. */
function fixedSettings({ file, stateDirectory, history, log, pair, http }: Configuration): Digests {
  return digests({
    stateDirectory,
    'http.listen': http.listen,
    'http.port': http.port,
    'http.tls': http.tls,
    history,
    log,
    pair,
    'the environment file': environmentFileVersion(file),
  })
}

/** Returns the settings that a reload applies, keyed by their names in the configuration file. */
function reloadableSettings(configuration: Configuration): Digests {
  const { file, stateDirectory, history, log, pair, http, alerting, ...sections } = configuration
  const { listen, port, tls, ...access } = http
  const { expectations, ...notifications } = alerting
  return digests({ ...sections, ...notifications, deadman: expectations, http: access })
}

/**
 * Lists the secrets that were added since startup and that refer to environment variables which are not set in this
 * process.
 */
function missingVariables(loaded: Configuration, started: Configuration): string[] {
  const variables = ({ hosts, ...sections }: Configuration) =>
    new Set(secretsOf(sections).flatMap(({ secret: { source } }) => ('env' in source ? [source.env] : [])))
  const known = variables(started)
  const added = [...variables(loaded)].filter((name) => !known.has(name))
  return added.filter((name) => !process.env[name]).map((name) => `the secret ${name}`)
}

function digests(sections: Readonly<Record<string, unknown>>): Digests {
  const digest = (value: unknown) =>
    createHash('sha256')
      .update(JSON.stringify([value]))
      .digest('hex')
  const set = Object.entries(sections).filter(([, value]) => value !== undefined)
  return Object.fromEntries(set.map(([key, value]) => [key, digest(value)]))
}

function changedKeys(before: Digests, after: Digests): string[] {
  return Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key])
}
