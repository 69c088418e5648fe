// This file bundles the web UI from src/web. When run as a script, it prints the bundled files as JSON. The daemon uses
// that output when it runs from a Git checkout.
import { hash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { brotliCompressSync, constants, gzipSync } from 'node:zlib'
import { build, type OutputChunk, type Plugin } from 'rolldown'
import { renderRunbook } from './runbook.ts'

const WEB_SOURCE_DIR = join(import.meta.dirname, '../../src/web')
const MANUAL_DIR = join(import.meta.dirname, '../../docs')
/**
 * This Brotli level compresses ten times as fast as the maximum level, with 10% larger output. Speed matters in a Git
 * checkout, because the page is bundled there on the first request.
 */
const FAST_BROTLI_QUALITY = 9

/**
 * uPlot attaches its optional parts, such as bar charts and splines, to its constructor, where the bundler cannot see that
 * they are unused. The page calls only the constructor.
 */
const dropUnusedPlotParts: Plugin = {
  name: 'drop-unused-plot-parts',
  transform: {
    filter: { id: /uPlot\.esm\.js$/ },
    handler: (code) => code.replace(/^\t(?:uPlot\.(?:join|tzDate) |\(paths\.(?:stepped|bars|spline) ).*;$/gm, ''),
  },
}

export type BundledPage = {
  /** The files by path. Each text file also has `PATH.gz` and `PATH.br` versions. */
  readonly files: ReadonlyMap<string, Buffer>
  readonly chunks: readonly OutputChunk[]
  /** The scripts that are loaded on every visit. All other scripts are loaded on demand. */
  readonly initialScripts: readonly string[]
}

export async function bundlePage(brotliQuality: number = constants.BROTLI_MAX_QUALITY): Promise<BundledPage> {
  const { output } = await build({
    cwd: WEB_SOURCE_DIR,
    input: 'main.tsx',
    platform: 'browser',
    write: false,
    plugins: [dropUnusedPlotParts],
    preserveEntrySignatures: false,
    transform: { target: 'es2022' },
    // Treat an unresolved import as an error. Otherwise the import would stay in the bundle and fail in the browser,
    // leaving the page blank.
    onLog: (level, log, handle) => handle(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log),
    output: {
      minify: true,
      comments: false,
      entryFileNames: 'assets/[name]-[hash].js',
      chunkFileNames: 'assets/[name]-[hash].js',
    },
  })
  const [entry] = output
  const chunks = output.filter((file) => file.type === 'chunk')
  const style = inlineStyleSheet(join(WEB_SOURCE_DIR, 'style.css'))
  const stylePath = `assets/style-${hash('sha256', style).slice(0, 8)}.css`
  const uncompressedFiles: (readonly [string, string | Buffer])[] = [
    ['index.html', renderIndexHtml(entry, stylePath)],
    ['runbook.html', renderRunbookHtml(stylePath)],
    [stylePath, style],
    ...chunks.map(({ fileName, code }) => [fileName, code] as const),
    ...readdirSync(join(WEB_SOURCE_DIR, 'static')).map(
      (name) => [name, readFileSync(join(WEB_SOURCE_DIR, 'static', name))] as const,
    ),
  ]
  const files = new Map<string, Buffer>()
  for (const [path, content] of uncompressedFiles) {
    files.set(path, Buffer.from(content))
    if (path.endsWith('.png')) continue
    files.set(`${path}.gz`, gzipSync(content, { level: constants.Z_BEST_COMPRESSION }))
    files.set(
      `${path}.br`,
      brotliCompressSync(content, { params: { [constants.BROTLI_PARAM_QUALITY]: brotliQuality } }),
    )
  }
  return { files, chunks, initialScripts: [entry.fileName, ...entry.imports] }
}

/**
 * Returns a style sheet with its imports inlined, because each `@import` would add a round trip before the first paint.
 */
function inlineStyleSheet(file: string): string {
  return readFileSync(file, 'utf8').replace(/^@import ["']([^"']+)["'];$/gm, (_, importPath: string) => {
    return inlineStyleSheet(createRequire(file).resolve(importPath))
  })
}

function renderIndexHtml(entry: OutputChunk, stylePath: string): string {
  const preloads = entry.imports.map((path) => `<link rel="modulepreload" href="${path}">`).join('')
  return readFileSync(join(WEB_SOURCE_DIR, 'index.html'), 'utf8')
    .replace(/"(?:\.\/)?main\.tsx"/, `"${entry.fileName}"`)
    .replace(/"(?:\.\/)?style\.css"/, `"${stylePath}"`)
    .replace('</head>', `${preloads}</head>`)
}

const readManualPage = (file: string) => readFileSync(join(MANUAL_DIR, file), 'utf8')
const readManualTitle = (file: string) => /^# (.*)/m.exec(readManualPage(file))?.[1] ?? file

function renderRunbookHtml(stylePath: string): string {
  return readFileSync(join(WEB_SOURCE_DIR, 'runbook.html'), 'utf8')
    .replace('"style.css"', `"${stylePath}"`)
    .replace('</main>', () => `${renderRunbook(readManualPage('runbook.md'), readManualTitle)}</main>`)
}

if (import.meta.main) {
  const { files } = await bundlePage(FAST_BROTLI_QUALITY)
  process.stdout.write(JSON.stringify([...files].map(([path, body]) => [path, body.toString('base64')])))
}
