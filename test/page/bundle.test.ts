import { execFile } from 'node:child_process'
import { cpSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { bundlePage } from '../../scripts/page/bundle.ts'
import { openSite } from '../e2e/site/lab-site.ts'

const { files, chunks, initialScripts: firstScripts } = await bundlePage(1)

function packagesIn(some: typeof chunks): string[] {
  const names = some.flatMap(({ moduleIds }) =>
    moduleIds.flatMap((id) => /.*node_modules\/([^/]+)/.exec(id)?.[1] ?? []),
  )
  return [...new Set(names)].sort()
}

test('a visit loads at most 70 kB of compressed script', () => {
  const bytes = firstScripts.reduce((sum, path) => sum + files.get(`${path}.gz`)!.length, 0)
  expect(bytes).toBeLessThanOrEqual(70_000)
})

test('a visit loads Preact, the graphs bring uPlot, and no other package reaches the browser', () => {
  expect(packagesIn(chunks.filter(({ fileName }) => firstScripts.includes(fileName)))).toEqual(['preact'])
  expect(packagesIn(chunks)).toEqual(['preact', 'uplot'])
})

test('the built program serves the same page with neither sources nor node_modules beside it', async (context) => {
  const site = await openSite(context)
  const [root, home] = [join(import.meta.dirname, '../..'), join(site.directory, 'program')]
  await promisify(execFile)(process.execPath, [join(root, 'scripts/build.ts'), join(home, 'dist')])
  for (const part of ['bin/node', 'bin/proxmox-watchdog', 'package.json']) cpSync(join(root, part), join(home, part))
  symlinkSync(process.execPath, join(home, 'bin/node-here'))
  const daemon = await site.startWatching({ program: join(home, 'bin/proxmox-watchdog') })
  expect((await daemon.get('/')).text).toBe(String(files.get('index.html')))
  expect((await daemon.get('/runbook')).text).toContain('id="proxmoxhostdown"')
  for (const { fileName, code } of chunks) expect((await daemon.get(`/${fileName}`)).text === code, fileName).toBe(true)
  expect((await daemon.get('/api/v1/page/overview')).text).toContain('pve1')
  expect(readFileSync(join(home, 'dist/LICENSES.txt'), 'utf8')).toMatch(/^preact \d.*^uplot \d/ms)
})
