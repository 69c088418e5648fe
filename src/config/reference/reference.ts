import { isDeepStrictEqual } from 'node:util'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { ENVIRONMENT_VARIABLES } from '../environment/variables.ts'
import { configurationJsonSchema, type JsonSchema } from '../json-schema.ts'
import type { Registries } from '../registry.ts'
import { isSecret, renderKeyTable, renderMarkdownTable } from './table.ts'

const GENERATED_NOTICE = '<!-- Generated from the schema by `npm run generate`; do not edit. -->'

/** Renders docs/configuration.md. */
export function renderReference(registries: Registries): string {
  const schema = configurationJsonSchema(registries)
  const parts = [
    '# Configuration',
    GENERATED_NOTICE,
    INTRODUCTION,
    '## The file',
    renderKeyTable(schema),
    ...Object.entries(schema.properties ?? {}).flatMap(([name, section]) =>
      renderKeySections([name], section, new Map()),
    ),
    ...renderProbeSections(schema, registries),
    '## Certificates',
    `${tlsSchema().description}`,
    ...renderEnvironmentSection(),
  ]
  return `${parts.join('\n\n')}\n`
}

const INTRODUCTION = `The configuration is one YAML file. Without \`--config FILE\`, the watchdog tries \`PROXMOX_WATCHDOG_CONFIG\`, then
\`./proxmox-watchdog.yaml\`, then \`/etc/proxmox-watchdog/config.yaml\`. The folder \`examples/\` has complete examples.

- \`proxmox-watchdog config check\` reports every error with its line and column, and warns about risks.
- \`proxmox-watchdog config show\` prints the effective configuration, including defaults and environment variables.
- \`proxmox-watchdog config schema\` prints the JSON Schema, which editors use for completion and validation.

A file with an error is rejected as a whole. \`proxmox-watchdog reload\` and \`SIGHUP\` reload the file; if it is invalid, the old
configuration stays active. \`stateDirectory\`, \`history\`, \`log\`, \`pair\`, the HTTP listener and environment variables take effect only after a restart.

Save this file and the files of secrets as UTF-8, or as UTF-16 with a byte order mark, which PowerShell writes. Other bytes are an
error that names their line. They do no harm in a comment, but \`setup\` does not edit a file that has any.

**duration**: a number with a unit, such as \`500ms\`, \`30s\`, \`10m\`, \`2h\`, \`90d\` or \`1h30m\`.
**secret**: \`{ env: NAME }\` or \`{ file: PATH }\`, never the value itself. It is read on each use and never displayed.
Byte order marks and surrounding line breaks are ignored. Leading and trailing spaces are kept in a password
but removed from a token or URL. \`config check\` reports secrets that look wrong.`

/**
 * Returns the Markdown sections that document the key at `path` and its nested maps. A scalar key has no sections.
 * `titles` holds the title of each table rendered so far, so that a duplicate table can be replaced by a link. `kind`
 * is set if the key belongs to one specific driver or type.
 */
function renderKeySections(
  path: readonly string[],
  schema: JsonSchema,
  titles: Map<string, string>,
  kind?: string,
): string[] {
  // Probes are skipped here because they are documented once, in a section of their own.
  const variants = path.at(-1) === 'probes' ? [] : findObjectSchemas(schema)
  // Do not render a separate section for a union such as `tls`, whose members each have a single key. Its type in the
  // parent table describes such a union.
  const isInline =
    variants.length > 1 && variants.every((variant) => Object.keys(variant.properties ?? {}).length === 1)
  if (variants.length === 0 || isInline) return []
  const renderSection = (map: JsonSchema, sectionKind: string | undefined, ...introduction: string[]) => {
    const title = `${path.join('.')}${sectionKind === undefined ? '' : `: ${sectionKind}`}`
    const heading = `${path.length === 1 && sectionKind === undefined ? '##' : '###'} ${title}`
    const keys = renderKeyTable(map)
    const earlierTitle = sectionKind === undefined ? titles.get(keys) : undefined
    if (earlierTitle !== undefined)
      return [heading, `This section has the same keys as [${earlierTitle}](#${toAnchor(earlierTitle)}).`]
    titles.set(keys, title)
    const nestedSections = Object.entries(map.properties ?? {}).flatMap(([key, childSchema]) =>
      renderKeySections([...path, key], childSchema, titles, sectionKind),
    )
    return [heading, ...introduction, keys, ...nestedSections]
  }
  const [first = {}] = variants
  if (variants.length === 1) return renderSection(first, kind, ...(schema.items ? ['Each entry has these keys:'] : []))
  const { tag, shared, kinds } = splitByKind(variants)
  return [
    ...renderSection(shared, kind, `Each entry has these keys, plus the keys specific to its \`${tag}\`:`),
    ...kinds.flatMap(([name, kindSchema]) => renderSection(kindSchema, name)),
  ]
}

const toAnchor = (title: string) => title.toLowerCase().replace(/[.:]/g, '').replaceAll(' ', '-')

/** Returns the object schemas in `schema`. For a union, list or dictionary, it searches the members or entries. */
function findObjectSchemas(schema: JsonSchema): JsonSchema[] {
  if (isSecret(schema)) return []
  if (schema.properties !== undefined) return [schema]
  const children = schema.oneOf ?? schema.anyOf ?? [schema.items ?? schema.additionalProperties]
  return children.flatMap((childSchema) => (typeof childSchema === 'object' ? findObjectSchemas(childSchema) : []))
}

/**
 * Splits the keys of a discriminated union into shared keys and member-specific keys. The discriminator is a key such
 * as `driver`.
 */
function splitByKind(variants: readonly JsonSchema[]) {
  const { properties = {}, required } = variants[0] ?? {}
  const tag = Object.keys(properties).find((key) =>
    variants.every((variant) => variant.properties?.[key]?.const !== undefined),
  )
  if (tag === undefined) throw new Error(`None of the keys ${Object.keys(properties)} distinguishes the union members.`)
  const isShared = (key: string) =>
    variants.every((variant) => isDeepStrictEqual(variant.properties?.[key], properties[key]))
  const pick = (variant: JsonSchema, shared: boolean) =>
    Object.fromEntries(
      Object.entries(variant.properties ?? {}).filter(([key]) => key !== tag && isShared(key) === shared),
    )
  const names = variants.map((variant) => `${variant.properties?.[tag]?.const}`)
  const tagProperty = { [tag]: { description: properties[tag]?.description, enum: names } }
  return {
    tag,
    shared: { properties: { ...tagProperty, ...pick({ properties }, true) }, required },
    kinds: variants.map((variant, index) => [names[index], { ...variant, properties: pick(variant, false) }] as const),
  }
}

function renderProbeSections(schema: JsonSchema, registries: Registries): string[] {
  const variants = schema.properties?.hosts?.items?.properties?.probes?.items?.anyOf ?? []
  const settings = variants.find((variant) => variant.properties !== undefined)?.properties ?? {}
  return [
    '## Probes',
    'In a list of probes, a type name such as `icmp` uses the default settings. To change them, write a map such as `{ https: { port: 443 } }`.',
    ...Object.keys(registries.probes).flatMap((kind) => {
      const probeSchema = settings[kind] ?? {}
      const hasKeys = Object.keys(probeSchema.properties ?? {}).length > 0
      return [`### Probe ${kind}`, hasKeys ? renderKeyTable(probeSchema) : 'No settings.']
    }),
  ]
}

function renderEnvironmentSection(): string[] {
  return [
    '## Environment',
    `These variables can replace the configuration file. The mode then defaults to \`act\`, and the power strip is named
\`strip\`. If there is a file, every variable except \`MODE\` overrides it. Specify times in seconds or as durations. An empty
variable is treated as unset.`,
    renderMarkdownTable(
      ['Variable', 'Sets', 'Example', 'Meaning'],
      ENVIRONMENT_VARIABLES.map(({ name, configKey, example, description }) => [
        `\`${name}\``,
        configKey,
        `\`${example}\``,
        description,
      ]),
    ),
    '`STATE_DIRECTORY`, which systemd sets, is used as the state directory if the file does not specify one.',
  ]
}
