import { isDeepStrictEqual } from 'node:util'
import { VARIABLES } from '../environment/variables.ts'
import { configurationJsonSchema, type JsonSchema } from '../json-schema.ts'
import type { Registries } from '../registry.ts'
import { isSecret, keyTable, table } from './table.ts'

const GENERATED_NOTICE = '<!-- Generated from the schema by `npm run generate`; do not edit. -->'

/** Renders docs/configuration.md. */
export function renderReference(registries: Registries): string {
  const schema = configurationJsonSchema(registries)
  const parts = [
    '# Configuration',
    GENERATED_NOTICE,
    INTRODUCTION,
    '## The file',
    keyTable(schema),
    ...Object.entries(schema.properties ?? {}).flatMap(([name, section]) =>
      renderKeySections([name], section, new Map()),
    ),
    ...probeSections(schema, registries),
    ...environmentSection(),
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

**duration**: a number with a unit, such as \`500ms\`, \`30s\`, \`10m\`, \`2h\`, \`90d\` or \`1h30m\`.
**secret**: \`{ env: NAME }\` or \`{ file: PATH }\`, never the value itself. It is read at each use and never shown.
Byte order marks and surrounding line breaks are ignored. Leading and trailing spaces are kept in a password
but removed from a token or URL. \`config check\` reports secrets that look wrong.`

/**
 * Returns the Markdown sections that document the key at `path` and every map nested in it. A scalar key has none.
 * `titles` records the tables that were already rendered, so that a repeated table becomes a link. `kind` is set if
 * only one driver or type has the key.
 */
function renderKeySections(
  path: readonly string[],
  schema: JsonSchema,
  titles: Map<string, string>,
  kind?: string,
): string[] {
  // Probes are skipped here because they are documented once, in a section of their own.
  const forms = path.at(-1) === 'probes' ? [] : objectSchemasIn(schema)
  // Alternatives that have one key each, such as the forms of `tls`, are shown in their parent's table row.
  const isInline = forms.length > 1 && forms.every((form) => Object.keys(form.properties ?? {}).length === 1)
  if (forms.length === 0 || isInline) return []
  const section = (map: JsonSchema, ofKind: string | undefined, ...introduction: string[]) => {
    const title = `${path.join('.')}${ofKind === undefined ? '' : `: ${ofKind}`}`
    const heading = `${path.length === 1 && ofKind === undefined ? '##' : '###'} ${title}`
    const keys = keyTable(map)
    const earlier = ofKind === undefined ? titles.get(keys) : undefined
    if (earlier !== undefined)
      return [heading, `This section has the same keys as [${earlier}](#${anchorOf(earlier)}).`]
    titles.set(keys, title)
    const below = Object.entries(map.properties ?? {}).flatMap(([key, one]) =>
      renderKeySections([...path, key], one, titles, ofKind),
    )
    return [heading, ...introduction, keys, ...below]
  }
  const description = path.length === 1 && schema.description !== undefined ? [schema.description] : []
  const [first = {}] = forms
  if (forms.length === 1)
    return section(first, kind, ...description, ...(schema.items ? ['Each entry has these keys:'] : []))
  const { tag, shared, kinds } = splitByKind(forms)
  return [
    ...section(shared, kind, ...description, `Each entry has these keys, plus the keys specific to its \`${tag}\`:`),
    ...kinds.flatMap(([name, own]) => section(own, name)),
  ]
}

const anchorOf = (title: string) => title.toLowerCase().replace(/[.:]/g, '').replaceAll(' ', '-')

/** Returns the object schemas that the value can match. For a list or dictionary, it returns those of the entries. */
function objectSchemasIn(schema: JsonSchema): JsonSchema[] {
  if (isSecret(schema)) return []
  if (schema.properties !== undefined) return [schema]
  const inner = schema.oneOf ?? schema.anyOf ?? [schema.items ?? schema.additionalProperties]
  return inner.flatMap((one) => (typeof one === 'object' ? objectSchemasIn(one) : []))
}

/**
 * Splits the members of a union that is discriminated by a key such as `driver` into their common keys and the keys
 * specific to each member.
 */
function splitByKind(forms: readonly JsonSchema[]) {
  const { properties = {}, required } = forms[0] ?? {}
  const tag = Object.keys(properties).find((key) => forms.every((form) => form.properties?.[key]?.const !== undefined))
  if (tag === undefined) throw new Error(`None of the keys ${Object.keys(properties)} distinguishes the union members.`)
  const isShared = (key: string) => forms.every((form) => isDeepStrictEqual(form.properties?.[key], properties[key]))
  const pick = (form: JsonSchema, shared: boolean) =>
    Object.fromEntries(Object.entries(form.properties ?? {}).filter(([key]) => key !== tag && isShared(key) === shared))
  const names = forms.map((form) => `${form.properties?.[tag]?.const}`)
  const tagged = { [tag]: { description: properties[tag]?.description, enum: names } }
  return {
    tag,
    shared: { properties: { ...tagged, ...pick({ properties }, true) }, required },
    kinds: forms.map((form, index) => [names[index], { ...form, properties: pick(form, false) }] as const),
  }
}

function probeSections(schema: JsonSchema, registries: Registries): string[] {
  const forms = schema.properties?.hosts?.items?.properties?.probes?.items?.anyOf ?? []
  const settings = forms.find((form) => form.properties !== undefined)?.properties ?? {}
  return [
    '## Probes',
    'In a list of probes, a type name such as `icmp` uses the default settings. To change them, write a map such as `{ https: { port: 443 } }`.',
    ...Object.keys(registries.probes).flatMap((kind) => {
      const known = settings[kind] ?? {}
      const hasKeys = Object.keys(known.properties ?? {}).length > 0
      return [`### Probe ${kind}`, hasKeys ? keyTable(known) : 'No settings.']
    }),
  ]
}

function environmentSection(): string[] {
  return [
    '## Environment',
    `These variables can replace the configuration file. The mode then defaults to \`act\`, and the power strip is named
\`strip\`. If there is a file, every variable except \`MODE\` overrides it. Specify times in seconds or as durations. An empty
variable is treated as unset.`,
    table(
      ['Variable', 'Sets', 'Example', 'Meaning'],
      VARIABLES.map(({ name, sets, example, meaning }) => [`\`${name}\``, sets, `\`${example}\``, meaning]),
    ),
    '`STATE_DIRECTORY`, which systemd sets, is used as the state directory if the file does not specify one.',
  ]
}
