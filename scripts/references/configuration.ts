import { countWords, insertBefore, linkToHeading, replaceTables } from './markdown.ts'

type Key = { readonly name: string; readonly type: string; readonly preset: string; readonly meaning: string }

const USUAL_TYPE = 'text'

/** The types that many keys have, with the names that the introduction gives them. */
const NAMED_TYPES = [
  { name: 'boolean', values: '`true` or `false`' },
  { name: 'port', values: 'whole number, 1 to 65535' },
]

/** A shorter description is repeated, because that is quicker to read than following a link. */
const MIN_LINKED_WORDS = 8

/** Lists the keys of docs/configuration.md, and links to a description that an earlier section has given. */
export function condenseConfiguration(page: string): string {
  const firstHeadings = new Map<string, string>()
  const describe = ({ name, type, meaning }: Key, heading: string) => {
    // The type links to the section that describes it.
    if (type.includes('(#certificates)')) return ''
    const first = firstHeadings.getOrInsert(`${name} ${meaning}`, heading)
    if (first === heading || countWords(meaning) < MIN_LINKED_WORDS) return meaning
    return `As for ${linkToHeading(first, first.split(': ').at(-1))}.`
  }
  const listed = replaceTables(page, ['Key', 'Type', 'Default', 'Meaning'], (rows, heading) => {
    const keys = rows.map(([name = '', type = '', preset = '', meaning = '']) => ({ name, type, preset, meaning }))
    // Keys with the same description share an item, as the overrides of thresholds do.
    const items = Map.groupBy(keys, (key) => key.meaning || key.name).values()
    return [...items.map((group) => renderItem(group, group[0] ? describe(group[0], heading) : ''))].join('\n')
  })
  const types = NAMED_TYPES.map(({ name, values }) => `**${name}**: ${values}.`)
  const introduction = `A key takes ${USUAL_TYPE} unless another type follows it in parentheses.`
  return insertBefore(listed, '**duration**', [introduction, ...types].join('\n'))
}

function renderItem(keys: readonly Key[], meaning: string): string {
  return `- ${keys.map(renderKey).join(', ')}${meaning === '' ? '' : `: ${meaning}`}`
}

function renderKey({ name, type, preset }: Key): string {
  const details = [
    type === USUAL_TYPE ? '' : renderType(type),
    preset === '' || preset === 'required' ? preset : `default ${preset}`,
  ].filter(Boolean)
  return details.length === 0 ? name : `${name} (${details.join('; ')})`
}

function renderType(type: string): string {
  const named = NAMED_TYPES.find(({ values }) => values === type)
  // In a choice of values, only the last one keeps its "or".
  return named?.name ?? type.replaceAll(/(?<=`) or (?=`[^`]+` or )/g, ', ')
}
