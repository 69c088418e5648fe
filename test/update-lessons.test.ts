import { join } from 'node:path'
import { expect, test } from 'vitest'
import { text } from './tidy/files.ts'

const rows = [...text('test/sim/updates/README.md').matchAll(/^\| (\d+) \|.*\| (.*) \|$/gm)].map(
  ([, number, cell = '']) => ({
    number: Number(number),
    tests: [...cell.matchAll(/\[(.+?)\]\((.+?)\)/g)].map(([, title = '', link = '']) => ({
      title,
      file: join('test/sim/updates', link),
    })),
  }),
)

/** Returns the titles of a file's stories, or of its tests that are not permanently skipped. */
function titlesIn(file: string): readonly string[] {
  const titles = file.endsWith('-stories.ts') ? /^ {2}(')(.+?)'[(:]/gm : /^ *(?:test|it)\(\s*(['"])(.+?)\1,/gm
  return [...text(file).matchAll(titles)].map(([, , title = '']) => title)
}

test('the table of what has gone wrong elsewhere has its 47 rows', () => {
  expect(rows.map(({ number }) => number)).toEqual(Array.from({ length: 47 }, (_, index) => index + 1))
})

test.each(rows)('row $number names tests that exist', ({ tests }) => {
  expect(tests).not.toEqual([])
  for (const { file, title } of tests) expect(titlesIn(file), file).toContain(title)
})
