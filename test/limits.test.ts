import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { fileAndTitle, ROWS } from './limits/rows.ts'

const root = join(import.meta.dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

/** Evaluates a constant that is a product of numbers and of other constants in the same file. */
function constant(where: string): number {
  const [path = '', name = ''] = where.split(' ')
  const [outer = '', field] = name.split('.')
  const from = read(path).split(new RegExp(`\\bconst ${outer}\\b[^=]*=`))[1] ?? ''
  const value = field === undefined ? from : (from.split('}')[0]?.split(new RegExp(`\\b${field}:`))[1] ?? '')
  const factors =
    value
      .trimStart()
      .match(/^[\w *]+/)?.[0]
      .split('*') ?? []
  return factors.reduce((product, each) => {
    const factor = each.trim()
    return product * (/^\d/.test(factor) ? Number(factor.replaceAll('_', '')) : constant(`${path} ${factor}`))
  }, 1)
}

const UNITS: Readonly<Record<string, number>> = { KiB: 1024, MiB: 1024 ** 2, s: 1000, min: 60_000, days: 86_400_000 }

/** Returns the numbers in a table cell with their units applied, so `4 MiB` becomes 4,194,304. */
function numbersIn(cell: string): readonly number[] {
  return [...cell.matchAll(/([\d,]*\d)(?: (KiB|MiB|s|min|days)\b)?/g)].map(([, digits = '', unit = '']) => {
    return Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? 1)
  })
}

/**
 * Returns the titles of a file's tests, including those with `.each` or `.for`, but not `.skip`, `.skipIf` or `.todo`.
 */
function titlesIn(file: string): readonly string[] {
  const tests = /^ *(?:it|test)(?:\.concurrent)?(?:\.(?:each|for)\b.*?\))?\(\s*(['"`])(.*?)\1,/gms
  return [...read(file).matchAll(tests)].map(([, , title = '']) => title)
}

describe('docs/limits.md', () => {
  const rows = (read('docs/limits.md').split('\n## What it takes')[0] ?? '')
    .split('\n')
    .filter((line) => line.startsWith('| ') && !/^\| (?:what|---) \|/.test(line))
    .map((line) => line.split('|').map((cell) => cell.trim()))

  it('docs/limits.md has exactly the rows of limits/rows.ts', () => {
    expect(rows.map(([, what]) => what).sort()).toEqual(Object.keys(ROWS).sort())
  })

  it.each(Object.entries(ROWS))('the limit on %s has a test', (_, { tests }) => {
    expect(tests).not.toEqual([])
    for (const { file, title } of tests.map(fileAndTitle)) expect(titlesIn(file), file).toContain(title)
  })

  const inCode = Object.entries(ROWS).flatMap(([what, { constants }]) =>
    constants ? [[what, constants] as const] : [],
  )
  it.each(inCode)('the documented limit on %s matches the code', (what, constants) => {
    const limit = rows.find(([, first]) => first === what)?.[2] ?? ''
    for (const each of constants) expect(numbersIn(limit), each).toContain(constant(each))
  })

  it('every documented limit says what happens when it is exceeded', () => {
    expect(rows.filter((cells) => cells.length !== 6 || cells[3] === '')).toEqual([])
  })
})
