import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { HOMELAB_FAILURES, PLAIN_FAILURES } from './sim/together/ordinary/failures.ts'
import { PATIENCE_MS } from './sim/together/ordinary/measure.ts'
import { parseMessages } from './sim/together/ordinary/messages.ts'
import { NEVER, parseTable, type Row, sumUp } from './sim/together/ordinary/table.ts'
import { MINUTE_MS } from './sim/together/site.ts'
import { BATTERY_MINUTES } from './sim/together/sites/build.ts'
import { HOMELABS } from './sim/together/sites/homelabs.ts'
import { nodesOf, traitsOf } from './sim/together/sites/traits.ts'
import { listAnchors } from './tidy/anchors.ts'
import { root, text } from './tidy/files.ts'

const table = parseTable(text('test/sim/together/ordinary/table.md'))
const plain = PLAIN_FAILURES.flatMap(({ name }) => table.get(name) ?? [])
const slower = HOMELAB_FAILURES.flatMap(({ name }) => table.get(name) ?? [])
const plainSites = PLAIN_FAILURES.map(({ story }) => story.site)

function select(rows: Row[], pattern: RegExp): Row[] {
  return rows.filter(({ night }) => pattern.test(night))
}

function formatSlowest(rows: Row[], column: 'whole' | 'whole, prepared', words = NEVER): string {
  const cells = rows.map((row) => row[column])
  return cells.includes(NEVER) ? words : `${Math.ceil(Math.max(...cells.map(Number)))} min`
}

/** Returns a page as one line, without emphasis and the targets of links. */
function toProse(page: string): string {
  return page
    .replaceAll('\n', ' ')
    .replaceAll('**', '')
    .replaceAll(/\[(.+?)\]\(.+?\)/g, '$1')
}

describe('the README', () => {
  const readme = text('README.md')
  const prose = toProse(readme)
  const messages = parseMessages(text('test/sim/together/ordinary/messages.txt'))
  const nights = [...plain, ...select([...table.values()], /^(app-dies|worn-battery) .+\//)]
  const countExtraMinutes = (row: Row) => Number(row.down) - Number(row['down, prepared'])
  const formatTime = (pattern: RegExp) => formatSlowest(select(nights, pattern), 'whole')

  test('the README opens with a picture, a message, two commands, the warning and the installation', () => {
    expect(readme).toMatch(
      /overview\.png.*```text.*npm start.*npm test.*Nothing has run on real hardware.*## Install.*\| what happens/s,
    )
  })

  test('the README promises no time for its commands', () => {
    expect(/```sh\n(.*?)\n## /s.exec(readme)?.[1]).not.toMatch(/minute|second|\d ?(s|min)\b/)
  })

  test('the message in the README is a silent post of an ordinary night, up to its footer', () => {
    const [, quoted] = /```text\n(.*?)```/s.exec(readme) ?? []
    expect(toProse(messages.get('guest-killed lone/outside'))).toContain(toProse(`silent]\n${quoted}Since `))
  })

  test('the table in the README gives the slowest night of each failure on the plain sites', () => {
    expect(/^\| what happens .*\n.*\n([\s\S]*?)\n\n/m.exec(readme)?.[1]?.split('\n')).toEqual([
      `| After a blackout, the NAS boots last | its guests stay off | back in ${formatTime(/^blackout-10s-nas /)} |`,
      `| A guest is killed for lack of memory | stays off without HA | back in ${formatTime(/^guest-killed /)} |`,
      `| An application dies in a running guest | stays dead | guest restarted after ${formatTime(/^app-dies /)}, if you allow it |`,
      `| A node hangs | stays down | back in ${formatTime(/^hang /)}, with a smart plug |`,
      '| The power fails for 7 minutes | keeps running | keeps running |',
      `| The power fails for 20 minutes | keeps running | guests shut down, back ${formatTime(/^ups-20min/)} after the power |`,
      '| A worn battery dies while the UPS still shows a third of its charge | your guests crash | your guests are shut down in time |',
    ])
  })

  test.each<[string, RegExp, keyof Row, string]>([
    ['an application stays dead without the watchdog', /^app-dies /, 'whole, prepared', NEVER],
    ['upsmon rides out 7 and 20 minutes', /^ups-(7|20)min/, 'down, prepared', '0.0'],
    ['the watchdog rides out 7 minutes', /^ups-7min /, 'down', '0.0'],
    ['upsmon misses a worn battery', /^worn-battery /, 'hard stops, prepared', '1'],
    ['the watchdog is in time for a worn battery', /^worn-battery .*outside/, 'hard stops', '0'],
  ])('%s, as the README says', (_claim, pattern, column, cell) => {
    expect(new Set(select(nights, pattern).map((row) => row[column]))).toEqual(new Set([cell]))
  })

  test('the guests stop minutes before a worn battery dies, also on a node that stays up', () => {
    for (const row of select(nights, /^worn-battery /)) expect(countExtraMinutes(row), row.night).toBeGreaterThan(5)
  })

  test('the guests stop about ten minutes earlier than with upsmon, as the README says', () => {
    expect(prose).toContain('stops your guests about ten minutes before upsmon would')
    for (const row of select(plain, /^ups-empty /)) {
      expect(Math.abs(countExtraMinutes(row) - 10), row.night).toBeLessThan(2.5)
    }
  })

  test('the README describes the sites that were played', () => {
    expect(new Set(plainSites.map((site) => traitsOf(site).bootSeconds))).toEqual(new Set(['60']))
    expect(prose).toContain('assume a boot of one minute')
    for (const site of plainSites)
      expect(prose).toContain(`${BATTERY_MINUTES[traitsOf(site).battery]} minutes of battery`)
  })
})

describe('the results on the page of the method', () => {
  const method = text('docs/ordinary-nights.md')
  const prose = toProse(method)

  /** Each row of the results, with its nights and its words for a prepared Proxmox that does not recover. */
  const ROWS: [title: string, nights: RegExp, plainWords?: string, slowerWords?: string][] = [
    ['A node hangs', /^(hang|first-node-hangs) /, 'stays down', 'stays down'],
    [
      'After a blackout, the NAS boots last',
      /^blackout-(10s-nas|late-nas|10s trio|10s ha-nas)/,
      'its guests stay off',
      'stay off',
    ],
    ['A guest is killed for memory', /^guest-killed /, 'stays off without HA'],
    ['A node crashes and reboots', /^(crash|brown-out)/],
    ['The power fails for 7 minutes on a UPS', /^ups-7min /],
    ['The power fails for 20 minutes on a UPS', /^ups-20min/],
    ['The UPS runs empty', /^ups-empty /],
  ]
  const formatRange = (values: number[]) => `${Math.min(...values)} to ${Math.max(...values)}`

  test('the table gives the slowest night of each failure, for both players on both kinds of site', () => {
    const expected = ROWS.map(([title, pattern, plainWords, slowerWords]) => {
      const [fast, slow] = [select(plain, pattern), select(slower, pattern)]
      const both = `${formatSlowest(slow, 'whole, prepared', slowerWords)} / ${formatSlowest(slow, 'whole')}`
      const cells = [formatSlowest(fast, 'whole, prepared', plainWords), formatSlowest(fast, 'whole')]
      return `| ${[title, ...cells, slow.length === 0 ? 'not simulated' : both].join(' | ')} |`
    })
    expect(/^\| failure .*\n.*\n([\s\S]*?)\n\n/m.exec(method)?.[1]?.split('\n')).toEqual(expected)
  })

  test('a row says that the prepared Proxmox does not recover only if that holds on every site that it means', () => {
    const nights = ROWS.flatMap(([, pattern, words]) => (words ? select([...plain, ...slower], pattern) : []))
    expect(nights.filter((row) => row['whole, prepared'] !== NEVER).map(({ night }) => night)).toEqual([
      'guest-killed three-ha/outside',
      'guest-killed three-ha/container',
    ])
  })

  test('the totals are those of the ordinary nights', () => {
    const formatWhole = (rows: Row[]) => `${sumUp(rows, 'whole')} of ${rows.length} nights end with everything running`
    expect(prose).toContain(
      `${formatWhole(plain)}, against ${sumUp(plain, 'whole, prepared')} with the prepared Proxmox and ${sumUp(plain, 'whole, alone')} with`,
    )
    expect(prose).toContain(
      `${sumUp(plain, 'down')} minutes against ${sumUp(plain, 'down, prepared')}, if what stays down counts for only ${PATIENCE_MS / MINUTE_MS} minutes`,
    )
    expect(prose).toContain(
      `${formatWhole(slower)} against ${sumUp(slower, 'whole, prepared')}, with ${sumUp(slower, 'down')} minutes of downtime against ${sumUp(slower, 'down, prepared')}.`,
    )
  })

  test('the summed downtime is about the same, as the method says', () => {
    expect(prose).toContain('The summed downtime is about the same')
    expect(Number(sumUp(plain, 'down')) / Number(sumUp(plain, 'down, prepared'))).toBeCloseTo(1, 1)
  })

  test('the results describe the sites that were played', () => {
    const homelabs = Object.values(HOMELABS).map(({ homelab }) => homelab)
    const nodeCounts = [...plainSites, ...Object.values(HOMELABS)].map((site) => nodesOf(site).length)
    expect(prose).toContain(`sites with ${formatRange(nodeCounts)} nodes`)
    expect(prose).toContain(
      `boot in ${formatRange(homelabs.flatMap(({ bootMinutes }) => bootMinutes))} minutes and have ${formatRange(homelabs.map(({ guestCount }) => guestCount))} guests`,
    )
  })

  test('the sample of the tour recovers in the time that the table gives for a hang', () => {
    const [, minutes, seconds] = /Total time to recovery: (\d+) min (\d+) s/.exec(text('docs/lab.md')) ?? []
    const tourMinutes = Math.ceil(Number(minutes) + Number(seconds) / 60)
    expect(`${tourMinutes} min`).toBe(formatSlowest(select(plain, /^hang /), 'whole'))
  })
})

describe('the first pages of the manual', () => {
  const [, firstSection = ''] = text('docs/README.md').split('\n## ')
  const startPages = [...firstSection.matchAll(/[\w-]+\.md/g)].map(([page]) => `docs/${page}`)
  const hardwarePages = ['docs/power-cycling.md', 'docs/power-management-setup.md']

  /** The words of docs/internals/glossary.md that an owner should not need. A real night is "at night" or "last night". */
  const PRIVATE_WORD =
    /\b(?:(?:un)?answer(?:s|ed|ing)?|holds?|excuse[sd]?|stakes?|witness(?:es)?|(?<!at |last )nights?)\b/i

  /** Counts as `wc -w` does. */
  const countWords = (page: string) => text(page).match(/\S+/g)?.length ?? 0

  function listPrivateSentences(markdown: string): string[] {
    const prose = toProse(markdown.replaceAll(/<a id=".+?">|`[^`\n]+`/g, ''))
    // Only a question of `setup` has an answer.
    return prose
      .split(/(?<=[.|]) /)
      .filter((sentence) =>
        PRIVATE_WORD.test(/question/.test(sentence) ? sentence.replaceAll(/answer/gi, '') : sentence),
      )
  }

  test('the index leads with at most ten pages, among them "How do I" and the buttons', () => {
    expect(startPages).toEqual(expect.arrayContaining(['docs/how-do-i.md', 'docs/buttons.md']))
    expect(startPages.length).toBeLessThanOrEqual(10)
  })

  test('the pages under "Start here" have fewer than 8,000 words together', () => {
    expect(startPages.reduce((sum, page) => sum + countWords(page), 0)).toBeLessThan(8000)
  })

  test.each(['README.md', ...startPages, ...hardwarePages])('%s has no word of ours but "ring"', (page) => {
    expect(listPrivateSentences(text(page))).toEqual([])
  })

  test.each([
    ['It has stopped answering.', true],
    ['See [its holds](a.md).', true],
    ['These nights assume a boot.', true],
    ['See [the table](holds.md) and `answerTopic`.', false],
    ['Set your phone as you do at night.', false],
    ['Your answer to this question is stored.', false],
  ])('the search for private words judges "%s" correctly', (sentence, isPrivate) => {
    expect(listPrivateSentences(sentence)).toEqual(isPrivate ? [sentence.replace(/\[(.+)\]\(.+\)/, '$1')] : [])
  })
})

describe('the pages for users', () => {
  const [index = ''] = text('docs/README.md').split('\n## Internals')
  const pages = [...index.matchAll(/\]\(([\w-]+\.md)/g)].map(([, page]) => `docs/${page}`)

  test('no page for users names a test', () => {
    // The table of devices links to their recordings, which are data.
    const namesTest = (page: string) => /\btest\/(?!fixtures\/devices)|\.test\.ts|npm test --/.test(text(page))
    expect(pages).toContain('docs/limits.md')
    expect(['README.md', ...pages].filter(namesTest)).toEqual([])
  })
})

describe('links to sections', () => {
  test('every link to a section of the manual finds it', () => {
    const pages = globSync(['*.md', 'docs/**/*.md'], { cwd: root })
    const anchors = new Map(pages.map((page) => [page, listAnchors(text(page))]))
    const broken = pages.flatMap((page) =>
      [...text(page).matchAll(/\]\(([\w./-]+\.md)?#([^)]+)\)/g)]
        .filter(([, file, anchor = '']) => !anchors.get(file ? join(dirname(page), file) : page)?.includes(anchor))
        .map(([link]) => `${page}: ${link}`),
    )
    expect(broken).toEqual([])
  })
})
