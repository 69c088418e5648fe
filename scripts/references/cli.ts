import { countWords, insertBefore, linkToHeading } from './markdown.ts'

/** Matches the heading of a command, its usage line, its summary, and the list of its arguments and options. */
const COMMAND = /^(#{3,} (.+))\n\n`proxmox-watchdog (.+)`\n\n(.+)\n((?:\n- .+)+\n)?/gm

/** The options that so many commands have that the introduction describes them, and a usage line only names them. */
const COMMON_OPTIONS = [
  { usage: '[--json]', item: '- `--json`: print JSON' },
  { usage: '[--yes]', item: '- `-y, --yes`: do not ask for confirmation' },
]

/** Shorter descriptions are repeated, because that is quicker to read than following a link. */
const MIN_LINKED_WORDS = 8

/** Describes each option of docs/cli.md once, and leaves out the usage lines that only repeat their heading. */
export function condenseCli(page: string): string {
  const firstCommands = new Map<string, string>()
  const condensed = page.replaceAll(COMMAND, (_match, heading, name: string, usage: string, summary, list = '') => {
    const items: string[] = list.split('\n').filter(Boolean)
    const common = COMMON_OPTIONS.filter(({ item }) => items.includes(item))
    const others = items.filter((item) => !common.some((option) => option.item === item))
    const parameters = [usage.replace(' [options]', ''), ...common.map((option) => option.usage)].join(' ')
    const hasOptions = others.some((item) => item.startsWith('- `-'))
    const usageLine = parameters === name ? '' : `\`${parameters}${hasOptions ? ' [options]' : ''}\``
    const byFirstCommand = Map.groupBy(others, (item) => firstCommands.getOrInsert(item, name))
    const lines = others.flatMap((item) => {
      const first = firstCommands.get(item) ?? name
      const shared = byFirstCommand.get(first) ?? []
      if (first === name || countWords(shared.map(toDescription).join(' ')) < MIN_LINKED_WORDS) return [item]
      return item === shared[0] ? [`- ${shared.map(toFlags).join(', ')}: as for ${linkToHeading(first)}`] : []
    })
    return `${[heading, usageLine, summary, lines.join('\n')].filter(Boolean).join('\n\n')}\n`
  })
  const introduction = [
    'Each command below follows `proxmox-watchdog`. A usage line names these options if the command has them:',
    COMMON_OPTIONS.map(({ item }) => item).join('\n'),
  ]
  return insertBefore(condensed, '| task | commands |', introduction.join('\n\n'))
}

const toFlags = (item: string) => item.slice('- '.length, item.indexOf('`: ') + 1)

const toDescription = (item: string) => item.slice(item.indexOf('`: ') + '`: '.length)
