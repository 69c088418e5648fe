import { expect, test } from 'vitest'
import type { z } from 'zod'
import { REGISTRIES } from '../../app/registry.ts'
import { configurationSchema } from '../schema/configuration.ts'
import { renderReference } from './reference.ts'

type Key = { readonly path: readonly string[]; readonly kind?: string }

/** Lists every key from the zod schema itself. The reference is generated from the JSON Schema instead. */
function keysOf(schema: z.core.$ZodType, path: readonly string[], kind?: string): Key[] {
  const { def } = (schema as z.core.$ZodTypes)._zod
  const within = (inner: z.core.$ZodType) => keysOf(inner, path, kind)
  switch (def.type) {
    case 'object':
      return Object.entries(def.shape).flatMap(([name, child]) => [
        { path: [...path, name], kind },
        ...keysOf(child, [...path, name], kind),
      ])
    case 'union': {
      const { discriminator } = def as { discriminator?: string }
      if (discriminator === undefined) return def.options.flatMap(within)
      return def.options.flatMap((one) => keysOf(one, path, [...(one._zod.propValues?.[discriminator] ?? [])].join()))
    }
    case 'pipe':
      return within(def.in._zod.def.type === 'transform' ? def.out : def.in)
    case 'array':
      return within(def.element)
    case 'record':
      return within(def.valueType)
    case 'intersection':
      return [def.left, def.right].flatMap(within)
    case 'lazy':
      return within(def.getter())
    default:
      return 'innerType' in def ? within(def.innerType) : []
  }
}

const sections = new Map(
  renderReference(REGISTRIES)
    .split(/^#+ /m)
    .map((text) => [text.slice(0, text.indexOf('\n')), text]),
)

/** Returns the table row of a key, from the section of its parent or from the one that this section links to. */
function rowOf({ path, kind }: Key): string | undefined {
  const probe = path.lastIndexOf('probes')
  const parent = path.slice(0, -1).join('.') || 'The file'
  const titles =
    probe >= 0 && path.length > probe + 2
      ? [`Probe ${path.slice(probe + 1, -1).join('.')}`]
      : [parent, `${parent}: ${kind}`]
  return titles
    .map((title) => sections.get(title) ?? '')
    .flatMap((text) => (sections.get(/same keys as \[(.+?)\]/.exec(text)?.[1] ?? '-') ?? text).split('\n'))
    .find((line) => line.startsWith(`| \`${path.at(-1)}\` |`))
}

function isDocumented(key: Key): boolean {
  const [name, parent] = key.path.toReversed()
  if (parent === 'probes') return sections.has(`Probe ${name}`)
  if (rowOf(key) !== undefined) return true
  // The alternatives of a secret or of `tls` have one key each, and are described with the type of their parent.
  const type = rowOf({ ...key, path: key.path.slice(0, -1) })?.split(' | ')[1] ?? ''
  const description = type.includes('(#certificates)') ? (sections.get('Certificates') ?? '') : type
  return description.includes(`{ ${name}: `) || (type.includes('secret') && (name === 'env' || name === 'file'))
}

test('the configuration reference has every key of the schema, in the section of its parent', () => {
  const keys = keysOf(configurationSchema(REGISTRIES), [])
  expect(keys.map(({ path }) => path.join('.'))).toEqual(
    expect.arrayContaining([
      'proxmox.ssh.keyFile',
      'alerts.quietHours.from',
      'alerts.drill.every',
      'hosts.probes.https.tls.ca',
      'powerDevices.command.off',
      'channels.webhook.env',
    ]),
  )
  expect(keys.filter((key) => !isDocumented(key)).map(({ path, kind = '' }) => `${path.join('.')} ${kind}`)).toEqual([])
})
