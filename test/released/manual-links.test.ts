import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listAnchors } from '../tidy/anchors.ts'
import { root, text } from '../tidy/files.ts'
import { missingRelease } from './unpack.ts'

// A message, a configuration file or an alert rule outlives the version that wrote it, and so do its links to the manual.

const RELEASES = [
  ...['18b7c80', '3772619', '36d511f4', '80be8b0', '3271dc6'],
  ...['19f03a5', 'ccb64a9', 'c6ecbc5', '40b3091', 'dd55414', 'abb7c6a'],
]
const SHIPPED = ['src', 'bin', 'deploy', 'examples', 'Dockerfile', 'compose.yaml', ':!*.test.ts']

/** Searches a commit, or the working tree if `commits` is empty. */
function findMatches(pattern: string, commits: string[], paths: string[]): string[] {
  const args = ['grep', '-ohIE', pattern, ...commits, '--', ...paths]
  return execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim().split('\n')
}

function listLinks(commits: string[]): string[] {
  const inProduct = findMatches('docs/[a-z/-]+\\.md(#[a-z0-9-]+)?', commits, SHIPPED)
  // The page shows the runbook, whose links are relative to docs/.
  const inRunbook = findMatches('\\([a-z/-]+\\.md(#[a-z0-9-]+)?', commits, ['docs/runbook.md'])
  return [...new Set([...inProduct, ...inRunbook.map((link) => link.replace('(', 'docs/'))])]
}

function isBroken(link: string): boolean {
  const [page = '', anchor] = link.split('#')
  if (!existsSync(join(root, page))) return true
  return anchor !== undefined && !listAnchors(text(page)).includes(anchor)
}

test.skipIf(missingRelease('HEAD'))('every link from the product to the manual finds its section', () => {
  const links = listLinks([])
  expect(links).toContain('docs/container.md#docker-in-a-vm')
  expect(links.filter(isBroken)).toEqual([])
})

test.for(RELEASES)('every link from release %s to the manual still finds its section', (release, { skip }) => {
  const reason = missingRelease(release)
  if (reason !== undefined) skip(reason)
  expect(listLinks([release]).filter(isBroken)).toEqual([])
})

// Messages build their links from the names of alerts, so a search for links does not find them.
test.for(RELEASES)('the runbook still has every section that it had in release %s', (release, { skip }) => {
  const reason = missingRelease(release)
  if (reason !== undefined) skip(reason)
  const anchors = listAnchors(findMatches('^## .+', [release], ['docs/runbook.md']).join('\n'))
  expect(anchors).toContain('proxmoxhostdown')
  expect(listAnchors(text('docs/runbook.md'))).toEqual(expect.arrayContaining(anchors))
})
