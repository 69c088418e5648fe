import { createHash } from 'node:crypto'
import type { Configuration } from '../../config/configuration.ts'
import { collectSecrets } from '../../config/secret.ts'
import { formatList } from '../../core/format.ts'
import type { ReloadResult } from '../../ports/daemon.ts'
import { getEnvironmentFileMtime } from './systemd-service.ts'

type Digests = Readonly<Record<string, string>>

/** Compares each reloaded configuration with the active one, so that a reload can report what changed. */
export class ConfigurationChanges {
  readonly #startupConfiguration: Configuration
  readonly #startupOnlyDigests: Digests
  #reloadableDigests: Digests

  constructor(startupConfiguration: Configuration) {
    this.#startupConfiguration = startupConfiguration
    this.#startupOnlyDigests = hashStartupOnlySettings(startupConfiguration)
    this.#reloadableDigests = hashReloadableSettings(startupConfiguration)
  }

  /**
   * Returns the configuration that is in effect after a reload, so that the audit checks the settings actually in use.
   * The HTTP listener and `pair` keep their startup values, because changing them requires a restart.
   */
  computeEffectiveConfiguration(newConfiguration: Configuration): Configuration {
    const { listen, port, tls } = this.#startupConfiguration.http
    return {
      ...newConfiguration,
      pair: this.#startupConfiguration.pair,
      http: { ...newConfiguration.http, listen, port, tls },
    }
  }

  /**
   * Records that `newConfiguration` has been applied. The result lists the settings that changed and those that require
   * a restart.
   */
  record(newConfiguration: Configuration): ReloadResult {
    const reloadable = hashReloadableSettings(newConfiguration)
    const applied = changedKeys(this.#reloadableDigests, reloadable)
    this.#reloadableDigests = reloadable
    const needsRestart = [
      ...changedKeys(this.#startupOnlyDigests, hashStartupOnlySettings(newConfiguration)),
      ...listMissingVariables(newConfiguration, this.#startupConfiguration),
    ]
    const note =
      needsRestart.length === 0 ? '' : ` Changes to ${formatList(needsRestart)} take effect at the next restart.`
    return { ok: true, sentence: `The new configuration has been applied.${note}`, applied, needsRestart }
  }
}

/** Returns a hash of each setting that is only read at startup. */
function hashStartupOnlySettings({ file, stateDirectory, history, log, pair, http }: Configuration): Digests {
  return hashSections({
    stateDirectory,
    'http.listen': http.listen,
    'http.port': http.port,
    'http.tls': http.tls,
    history,
    log,
    pair,
    'the environment file': getEnvironmentFileMtime(file),
  })
}

/** Returns a hash of each setting that a reload applies, keyed by its name in the configuration file. */
function hashReloadableSettings(configuration: Configuration): Digests {
  const { file, variables, stateDirectory, history, log, pair, http, alerting, ...sections } = configuration
  const { listen, port, tls, ...access } = http
  const { expectations, ...notifications } = alerting
  return hashSections({ ...sections, ...notifications, deadman: expectations, http: access })
}

/** Lists the environment variables that are needed by secrets added since startup, but are unset or empty. */
function listMissingVariables(newConfiguration: Configuration, startupConfiguration: Configuration): string[] {
  const getVariableNames = ({ hosts, ...sections }: Configuration) =>
    new Set(collectSecrets(sections).flatMap(({ secret: { source } }) => ('env' in source ? [source.env] : [])))
  const startupNames = getVariableNames(startupConfiguration)
  const added = [...getVariableNames(newConfiguration)].filter((name) => !startupNames.has(name))
  return added.filter((name) => !process.env[name]).map((name) => `the secret ${name}`)
}

function hashSections(sections: Readonly<Record<string, unknown>>): Digests {
  const digest = (value: unknown) =>
    createHash('sha256')
      .update(JSON.stringify([value]))
      .digest('hex')
  const definedEntries = Object.entries(sections).filter(([, value]) => value !== undefined)
  return Object.fromEntries(definedEntries.map(([key, value]) => [key, digest(value)]))
}

function changedKeys(before: Digests, after: Digests): string[] {
  return Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key])
}
