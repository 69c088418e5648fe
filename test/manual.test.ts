import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { HOMELAB_FAILURES, PLAIN_FAILURES } from './sim/together/ordinary/failures.ts'
import { PATIENCE_MS } from './sim/together/ordinary/measure.ts'
import { NEVER, parseTable, type Row, sumUp } from './sim/together/ordinary/table.ts'
import { MINUTE_MS } from './sim/together/site.ts'
import { BATTERY_MINUTES } from './sim/together/sites/build.ts'
import { HOMELABS } from './sim/together/sites/homelabs.ts'
import { nodesOf, traitsOf } from './sim/together/sites/traits.ts'
import { root, text } from './tidy/files.ts'

describe('the figures in the README', () => {
  const readme = text('README.md')
  const prose = readme.replaceAll('\n', ' ').replaceAll('**', '')
  const table = parseTable(text('test/sim/together/ordinary/table.md'))
  const plain = PLAIN_FAILURES.flatMap(({ name }) => table.get(name) ?? [])
  const slower = HOMELAB_FAILURES.flatMap(({ name }) => table.get(name) ?? [])

  /** Each row of the README, with its nights and its words for a prepared Proxmox that does not recover. */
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
  const select = (rows: Row[], pattern: RegExp) => rows.filter(({ night }) => pattern.test(night))
  const formatRange = (values: number[]) => `${Math.min(...values)} to ${Math.max(...values)}`

  function formatSlowest(rows: Row[], column: 'whole' | 'whole, prepared', words = NEVER): string {
    const cells = rows.map((row) => row[column])
    return cells.includes(NEVER) ? words : `${Math.ceil(Math.max(...cells.map(Number)))} min`
  }

  test('the table gives the slowest night of each failure, for both players on both kinds of site', () => {
    const expected = ROWS.map(([title, pattern, plainWords, slowerWords]) => {
      const [fast, slow] = [select(plain, pattern), select(slower, pattern)]
      const both = `${formatSlowest(slow, 'whole, prepared', slowerWords)} / ${formatSlowest(slow, 'whole')}`
      const cells = [formatSlowest(fast, 'whole, prepared', plainWords), formatSlowest(fast, 'whole')]
      return `| ${[title, ...cells, slow.length === 0 ? 'not simulated' : both].join(' | ')} |`
    })
    expect(/^\| failure .*\n.*\n([\s\S]*?)\n\n/m.exec(readme)?.[1]?.split('\n')).toEqual(expected)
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

  test('the summed downtime is about the same, as the README says', () => {
    expect(prose).toContain('The summed downtime is about the same')
    expect(Number(sumUp(plain, 'down')) / Number(sumUp(plain, 'down, prepared'))).toBeCloseTo(1, 1)
  })

  test('the README describes the sites that were played', () => {
    const sites = PLAIN_FAILURES.map(({ story }) => story.site)
    const homelabs = Object.values(HOMELABS).map(({ homelab }) => homelab)
    const nodeCounts = [...sites, ...Object.values(HOMELABS)].map((site) => nodesOf(site).length)
    expect(prose).toContain(`sites with ${formatRange(nodeCounts)} nodes`)
    expect(new Set(sites.map((site) => traitsOf(site).bootSeconds))).toEqual(new Set(['60']))
    expect(prose).toContain('assume a boot of one minute')
    for (const site of sites) expect(prose).toContain(`${BATTERY_MINUTES[traitsOf(site).battery]} minutes of battery`)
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

test('the index leads with at most ten pages, among them "How do I"', () => {
  const [, firstSection = ''] = text('docs/README.md').split('\n## ')
  const pages = firstSection.match(/[\w-]+\.md/g)
  expect(pages).toContain('how-do-i.md')
  expect(pages?.length).toBeLessThanOrEqual(10)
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
