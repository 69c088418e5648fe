import { expect, test } from 'vitest'
import { condenseReferences } from '../../scripts/references/condense.ts'
import { replaceTables } from '../../scripts/references/markdown.ts'
import { renderGeneratedFiles } from '../../src/app/configuration/render.ts'
import { generatedDocuments } from '../../src/cli/documents.ts'
import { listAnchors } from '../tidy/anchors.ts'

const full = { ...renderGeneratedFiles(), ...generatedDocuments() }
const condensed = condenseReferences(full)

/** Returns the text below each heading, keyed by its anchor. */
function splitSections(page = ''): Map<string, string> {
  return new Map(page.split(/^(?=#+ )/m).map((section) => [listAnchors(section)[0] ?? '', section]))
}

/** Returns the cells of the rows that begin with a name. */
function listRows(markdown = ''): string[][] {
  const rows = markdown.match(/^\| `.+/gm) ?? []
  return rows.map((row) => row.replaceAll('\\|', '|').slice(2, -2).split(' | '))
}

/** Returns the list item of a key or an option, and the item that it links to for its description. */
function findItems(sections: Map<string, string>, anchor: string, name: string): [string, string] {
  const findItem = (section = '') => {
    const items = section.match(/^- .+/gm) ?? []
    return (
      items.find((item) =>
        item
          .split(/(?<=[`)]): /)[0]
          ?.replaceAll(/ \(.+?\)/g, '')
          .includes(name),
      ) ?? ''
    )
  }
  const item = findItem(sections.get(anchor))
  const [, target] = /: as for \[.+\]\(#(.+)\)/i.exec(item) ?? []
  return [item, target === undefined ? item : findItem(sections.get(target))]
}

test.for(['cli', 'codes', 'configuration', 'metrics'])('the condensed %s.md keeps every anchor', (name) => {
  const path = `docs/${name}.md`
  expect(condensed[path]).not.toBe(full[path])
  expect(listAnchors(condensed[path] ?? '')).toEqual(expect.arrayContaining(listAnchors(full[path] ?? '')))
})

test('each section of the configuration has its keys with their types, defaults and descriptions', () => {
  const sections = splitSections(condensed['docs/configuration.md'])
  const keys = [...splitSections(full['docs/configuration.md'])]
    .filter(([anchor]) => anchor !== 'environment')
    .flatMap(([anchor, section]) => listRows(section).map((row) => [anchor, ...row]))
  expect(keys.length).toBeGreaterThan(400)
  const toValues = (type: string) =>
    type.replace('boolean', '`true` or `false`').replace('port', 'whole number, 1 to 65535').replaceAll('`, ', '` or ')
  for (const [anchor = '', name = '', type = '', preset = '', meaning = ''] of keys) {
    const [item, described] = findItems(sections, anchor, name)
    const [, details = ''] = new RegExp(`(?:^- |[\`)], )${name} \\((.+?)\\)(?:: |, |$)`).exec(item) ?? []
    const shown = preset === '' || preset === 'required' ? preset : `default ${preset}`
    const expected = [type === 'text' ? '' : type, shown].filter(Boolean).join('; ')
    expect(item, `${anchor} ${name}`).not.toBe('')
    expect(
      details.replace(/^[^;]+/, (first) => (type === 'text' ? first : toValues(first))),
      item,
    ).toBe(expected)
    if (!type.includes('#certificates')) expect(described, item).toContain(meaning)
  }
})

test('each command has its arguments, and its options with their descriptions', () => {
  const sections = splitSections(condensed['docs/cli.md'])
  for (const [anchor, section] of splitSections(full['docs/cli.md'])) {
    const [, usage = ''] = /^`proxmox-watchdog (.+?)(?: \[options\])?`$/m.exec(section) ?? []
    expect(sections.get(anchor)).toContain(usage)
    for (const [, name = '', description = ''] of section.matchAll(/^- (`.+?`): (.+)/gm)) {
      const isInUsage = sections.get(anchor)?.includes(`[${/--\w+(?=`)/.exec(name)?.[0]}]`)
      const [, described] = findItems(sections, isInUsage ? 'command-line' : anchor, name)
      expect(described, anchor).toBe(`- ${name}: ${description}`)
    }
  }
})

test('each event is listed under its severity', () => {
  const sections = splitSections(condensed['docs/codes.md'])
  const events = listRows(splitSections(full['docs/codes.md']).get('events'))
  expect(events.length).toBeGreaterThan(100)
  for (const [code, severity, meaning] of events) {
    expect(sections.get(`severity-${severity}`)).toContain(`| ${code} | ${meaning} |`)
  }
})

test('a metric has its labels, and its type if the name would suggest another', () => {
  const table = `| metric | type | labels | meaning |
|---|---|---|---|
| \`up\` | gauge |  | Whether it is up. |
| \`calls_total\` | counter | \`host\` | Number of calls. |
| \`disks_total\` | gauge |  | Number of disks. |
`
  expect(condenseReferences({ 'docs/metrics.md': table })['docs/metrics.md']?.match(/^- .+/gm)).toEqual([
    '- `up`: Whether it is up.',
    '- `calls_total` (`host`): Number of calls.',
    '- `disks_total`: Number of disks. It is a gauge.',
  ])
})

test('a reference whose columns have changed is an error', () => {
  expect(() => replaceTables('| a | b |\n|---|---|\n| 1 | 2 |\n', ['a', 'c'], () => '')).toThrow('no table')
})
