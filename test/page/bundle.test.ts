import { expect, test } from 'vitest'
import { bundlePage } from '../../scripts/page/bundle.ts'

const { files, chunks, firstScripts } = await bundlePage(1)

function packagesIn(some: typeof chunks): string[] {
  const names = some.flatMap(({ moduleIds }) =>
    moduleIds.flatMap((id) => /.*node_modules\/([^/]+)/.exec(id)?.[1] ?? []),
  )
  return [...new Set(names)].sort()
}

test('a visit loads at most 60 kB of compressed script', () => {
  const bytes = firstScripts.reduce((sum, path) => sum + files.get(`${path}.gz`)!.length, 0)
  expect(bytes).toBeLessThanOrEqual(60_000)
})

test('a visit loads Preact, the graphs bring uPlot, and no other package reaches the browser', () => {
  expect(packagesIn(chunks.filter(({ fileName }) => firstScripts.includes(fileName)))).toEqual(['preact'])
  expect(packagesIn(chunks)).toEqual(['preact', 'uplot'])
})
