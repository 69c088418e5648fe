import { hash } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { extname, join, relative } from 'node:path'
import { runChild } from '../../io/process/run-child.ts'

type Bytes = Uint8Array<ArrayBuffer>

export type PageFile = {
  readonly type: string
  readonly hash: string
  readonly body: Bytes
  readonly gzip?: Bytes
  readonly br?: Bytes
}

/** The files of the page, keyed by their path without a leading slash. */
export type PageFiles = ReadonlyMap<string, PageFile>

/** The output of the bundler, keyed by path. Each text file also has `PATH.gz` and `PATH.br` variants. */
type Bundle = ReadonlyMap<string, Bytes>

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.webmanifest': 'application/manifest+json',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
}

const BUNDLE_TIMEOUT_MS = 120_000
const BUNDLE_OUTPUT_BYTES = 16 * 1024 * 1024

/**
 * Loads the files of the web page. An installed package contains a prebuilt bundle, while a git clone builds the bundle
 * from source during this call. Rejects if the installation is broken.
 */
export async function loadPageFiles(): Promise<PageFiles> {
  const isClone = import.meta.filename.endsWith('.ts')
  const bundle = await (isClone ? bundleFromSource() : readPrebuiltBundle(join(import.meta.dirname, 'page')))
  const files = new Map<string, PageFile>()
  for (const [path, body] of bundle) {
    const type = CONTENT_TYPES[extname(path)]
    if (type === undefined) continue
    const [gzip, br] = [bundle.get(`${path}.gz`), bundle.get(`${path}.br`)]
    files.set(path, { type, hash: hash('sha256', body, 'base64url'), body, gzip, br })
  }
  return files
}

async function readPrebuiltBundle(folder: string): Promise<Bundle> {
  const bundle = new Map<string, Bytes>()
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name)
    if (entry.isFile()) bundle.set(relative(folder, path), await readFile(path))
  }
  return bundle
}

/**
 * Runs the bundler in a child process, so that it does not delay probe rounds and its memory is freed afterwards. The
 * bundle is returned in memory and is not written to disk.
 */
async function bundleFromSource(): Promise<Bundle> {
  const { termination, stdout, stderr, timedOut } = await runChild({
    command: process.execPath,
    args: [join(import.meta.dirname, '../../../scripts/page/bundle.ts')],
    env: { NO_COLOR: '1' },
    timeoutMs: BUNDLE_TIMEOUT_MS,
    maxOutputBytes: BUNDLE_OUTPUT_BYTES,
  })
  if (termination.kind !== 'exited' || termination.exitCode !== 0) {
    const reason =
      termination.kind === 'not-started' ? termination.sentence : timedOut ? 'Bundling timed out.' : stderr.trim()
    throw new Error(
      `The web page could not be bundled. Run \`npm ci\` in the Git checkout, then reload the page. ${reason}`,
    )
  }
  const encodedFiles: [path: string, base64: string][] = JSON.parse(stdout)
  return new Map(encodedFiles.map(([path, base64]) => [path, Buffer.from(base64, 'base64')]))
}
