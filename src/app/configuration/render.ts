import type { Configuration } from '../../config/configuration.ts'
import { configurationJsonSchema } from '../../config/json-schema.ts'
import type { RawConfiguration } from '../../config/load.ts'
import { renderReference } from '../../config/reference/reference.ts'
import { showConfiguration as show } from '../../config/show.ts'
import { REGISTRIES } from '../registry.ts'

/** Returns the JSON Schema for `config schema` and `examples/proxmox-watchdog.schema.json`. */
export function renderJsonSchema(): string {
  return `${JSON.stringify(configurationJsonSchema(REGISTRIES), null, 2)}\n`
}

/**
 * Returns the effective configuration as YAML for `config show`. For each secret, it shows the source (such as a file
 * path) instead of the value.
 */
export function showConfiguration(loaded: {
  readonly configuration: Configuration
  readonly rawConfiguration: RawConfiguration
}): string {
  return show(loaded.configuration, loaded.rawConfiguration, REGISTRIES)
}

/** Returns the files that are generated from the schema, keyed by their path in the repository. */
export function renderGeneratedFiles(): Readonly<Record<string, string>> {
  return {
    'examples/proxmox-watchdog.schema.json': renderJsonSchema(),
    'docs/configuration.md': renderReference(REGISTRIES),
  }
}
