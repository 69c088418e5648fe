import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { beforeAll, describe, expect, test } from 'vitest'
import { listDebFiles } from '../../scripts/package/deb-files.ts'
import { rewriteLinks } from '../../scripts/package/manual-links.ts'
import { listAnchors } from '../tidy/anchors.ts'
import { root } from '../tidy/files.ts'

const DOC_DIR = 'usr/share/doc/proxmox-watchdog'

/** Lists the files of the Debian package, with an empty build of the program. */
function listPackagedFiles() {
  const buildDirectory = mkdtempSync(join(tmpdir(), 'watchdog-deb-manual-'))
  try {
    writeFileSync(join(buildDirectory, 'LICENSES.txt'), '')
    const cpu = process.arch === 'arm64' ? 'arm64' : 'x64'
    return listDebFiles({
      root,
      buildDirectory,
      cpu,
      version: '1.0',
      date: new Date(0),
      maintainer: 'A <a@example.org>',
    })
  } finally {
    rmSync(buildDirectory, { recursive: true })
  }
}

// On other systems, npm does not install the Node that goes into the package.
describe.skipIf(process.platform !== 'linux')('the manual in the Debian package', () => {
  const paths: string[] = []
  const pages = new Map<string, string>()

  beforeAll(() => {
    for (const file of listPackagedFiles()) {
      paths.push(file.path)
      if (!('content' in file)) continue
      if (file.path.endsWith('.md')) pages.set(file.path, file.content.toString())
      if (file.path.endsWith('.md.gz')) pages.set(file.path, gunzipSync(file.content).toString())
    }
  })

  function isInPackage(page: string, link: string): boolean {
    const [file, anchor] = link.split('#')
    const target = file ? join(dirname(page), file) : page
    if (anchor !== undefined) return listAnchors(pages.get(target) ?? '').includes(anchor)
    return paths.some((path) => path === target || path.startsWith(join(target, '/')))
  }

  test('every link in the packaged manual leads to a file, a picture or a section in the package', () => {
    expect([...pages.keys()]).toEqual(expect.arrayContaining([`${DOC_DIR}/README.md`, `${DOC_DIR}/docs/install.md`]))
    const broken = [...pages].flatMap(([page, text]) =>
      [...text.matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)]
        .filter(([, link = '']) => !isInPackage(page, link))
        .map(([, link]) => `${page} -> ${link}`),
    )
    expect(broken).toEqual([])
  })

  test.for([
    ['README.md', '](docs/pictures/overview.png)'],
    ['README.md', '](NEWS.md.gz)'],
    ['docs/README.md', '](openapi.yaml)'],
    ['docs/metrics.md', '](../examples/prometheus/rules.yml)'],
    ['docs/automated-patching-guide.md', '](../../../proxmox-watchdog/ansible/cron.example)'],
  ] as const)('the packaged %s has the link %s', ([page, link]) => {
    expect(pages.get(`${DOC_DIR}/${page}`)).toContain(link)
  })
})

const PACKAGED_PATHS = new Map([
  ['docs/page.md', 'doc/docs/page.md'],
  ['deploy', 'share'],
  ['deploy/guide.md', 'share/guide.md'],
])

test.for([
  ['a link to a moved page keeps its anchor', '[a\nb](../deploy/guide.md#c)', '[a\nb](../../share/guide.md#c)'],
  ['a link to a moved folder follows it', '[`a[0]`](../deploy/)', '[`a[0]`](../../share)'],
  ['a link to a missing file becomes plain text', '[a](../test/b.ts#L1)', 'a (`test/b.ts` in the source code)'],
  ['a missing picture becomes plain text', '![a](b.png)', 'a (`docs/b.png` in the source code)'],
] as const)('in a packaged page, %s', ([, markdown, expected]) => {
  expect(rewriteLinks(markdown, 'docs/page.md', PACKAGED_PATHS)).toBe(expected)
})

test('in a packaged page, URLs, links within the page and code stay as they are', () => {
  const markdown = '[a](https://example.org/b) [c](#d) `[e](f)`\n\n```sh\n` [g](h)\n```\n'
  expect(rewriteLinks(markdown, 'docs/page.md', PACKAGED_PATHS)).toBe(markdown)
})
