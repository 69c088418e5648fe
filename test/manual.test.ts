import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { PLAIN_FAILURES } from './sim/together/ordinary/failures.ts'
import { parseTable, type Row } from './sim/together/ordinary/table.ts'
import { root, text } from './tidy/files.ts'

describe('the figures in the README', () => {
  const readme = text('README.md')
  const table = parseTable(text('test/sim/together/ordinary/table.md'))
  const nights = PLAIN_FAILURES.flatMap(({ name }) => table.get(name) ?? [])

  const staysDown = (night: Row) => night['at boot, alone'] === 'NO'
  const losesOneGuest = (night: Row) => night['whole, alone'] === 'NO' && !staysDown(night)
  const avoidsHardStop = (night: Row) => night['hard stops'] === '0' && night['hard stops, alone'] !== '0'

  /** Each row of the README, with its failure and a check of what the row says in words. */
  const ROWS: [title: string, failure: string, isAsDescribed: (night: Row) => boolean][] = [
    ['A node hangs', 'hang', staysDown],
    ['A node crashes and reboots', 'crash', losesOneGuest],
    ['After a blackout, the NAS boots last', 'blackout-10s-nas', staysDown],
    ['A guest is killed for memory', 'guest-killed', (night) => staysDown(night) !== night.night.includes('three-ha')],
    ['The UPS runs empty', 'ups-empty', (night) => losesOneGuest(night) && avoidsHardStop(night)],
    ['The power fails for 7 minutes on a UPS', 'ups-7min', (night) => night['whole, alone'] === '0.0'],
  ]
  const listNights = (failure: string) => nights.filter(({ night }) => night.startsWith(`${failure} `))
  const getSlowestMinutes = (failure: string) => Math.max(...listNights(failure).map(({ whole }) => Number(whole)))

  test('the README gives the minutes of the slowest ordinary night of each failure', () => {
    const printed = [...readme.matchAll(/^\| (.+) \| .+ \| (\d+) min/gm)].map(([, title, minutes]) => [
      title,
      Number(minutes),
    ])
    expect(printed).toEqual(ROWS.map(([title, failure]) => [title, Math.ceil(getSlowestMinutes(failure))]))
  })

  test.each(ROWS)('the README’s row "%s" describes every night of its failure', (_title, failure, isAsDescribed) => {
    expect(listNights(failure).filter((night) => !isAsDescribed(night))).toEqual([])
  })

  test('the README counts the ordinary nights that end whole', () => {
    const count = (column: keyof Row) => nights.filter((night) => night[column] !== 'NO').length
    expect(readme.replaceAll('\n', ' ')).toContain(
      `${count('whole')} of ${nights.length} nights end with everything running, against ${count('whole, alone')} with`,
    )
    expect(readme).toContain(`and ${count('whole, prepared')} if it has`)
  })
})

describe('links to sections', () => {
  test('every link to a section of the manual finds it', () => {
    const pages = globSync(['*.md', 'docs/**/*.md'], { cwd: root })
    const anchors = new Map(pages.map((page) => [page, listAnchors(page)]))
    const broken = pages.flatMap((page) =>
      [...text(page).matchAll(/\]\(([\w./-]+\.md)?#([^)]+)\)/g)]
        .filter(([, file, anchor = '']) => !anchors.get(file ? join(dirname(page), file) : page)?.includes(anchor))
        .map(([link]) => `${page}: ${link}`),
    )
    expect(broken).toEqual([])
  })

  test.each([
    ['power-cycling.md', 'hosts-that-are-off-on-purpose'],
    ['power-cycling.md', 'spares-and-hosts-that-sleep'],
    ['power-management-setup.md', 'a-key-that-can-only-shut-down'],
    ['power-devices.md', 'rack-pdus'],
    ['install.md', 'container'],
    ['install.md', 'docker-in-a-vm'],
  ])('%s keeps the section %s, to which released versions refer', (page, anchor) => {
    expect(listAnchors(`docs/${page}`)).toContain(anchor)
  })
})

/** Returns the explicit anchors of a page, and those that GitHub makes from its headings. */
function listAnchors(page: string): string[] {
  return [...text(page).matchAll(/^#+ (.+)|<a id="(.+?)">/gm)].map(
    ([, heading = '', id]) =>
      id ??
      heading
        .toLowerCase()
        .replaceAll(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
  )
}
