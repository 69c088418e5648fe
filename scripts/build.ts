// `npm run build` bundles the program for packaging into `dist/`, or into the directory given as an argument.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type OutputChunk, type Plugin } from 'rolldown'
import { bundlePage } from './page/bundle.ts'

const root = fileURLToPath(new URL('..', import.meta.url))
const outputDir = resolve(process.argv[2] ?? join(root, 'dist'))

/**
 * The data directories that the program reads at run time, mapped to their names in `dist/`. All chunks are written to
 * the top level of `dist/`, so any chunk can find these directories relative to `import.meta`.
 */
const DATA_DIRECTORIES = {
  'src/store/migrations': 'migrations',
  'deploy/node': 'node',
  'src/clients/ssh/updates/host-scripts': 'host-scripts',
}

/**
 * Node takes longer to find and link a small file than to run it. What most commands need is therefore kept in a few
 * chunks. Each has the modules that match and their static imports, except those that an earlier chunk has.
 */
const CHUNK_GROUPS = [
  { name: 'zod', test: /\/node_modules\/zod\// },
  { name: 'cli', test: /\/src\/cli\/run-cli\.ts$/ },
  {
    name: 'client',
    test: /\/src\/(?:cli\/(?:client|names|text\/canvas|text\/table)|api\/(?:values|text\/format))\.ts$/,
  },
]

/**
 * Finds additional entry points, such as workers, by searching the sources for `new URL('./NAME.ts', import.meta.url)`.
 */
function findEntryPoints(): Readonly<Record<string, string>> {
  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  const found = sources
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
    .flatMap((path) => {
      const text = readFileSync(join(root, 'src', path), 'utf8')
      return [...text.matchAll(ENTRY_POINT_URL)].map(([, name = '']) => [
        name,
        join('src', dirname(path), `${name}.ts`),
      ])
    })
  const programs = Object.fromEntries(found)
  const duplicate = found.find(([name = '', path]) => programs[name] !== path)
  if (duplicate)
    throw new Error(`${duplicate[1]} has the name of another program, and dist/ is flat. Rename one of them.`)
  return programs
}

const ENTRY_POINT_URL = /new URL\('\.\/([\w-]+)\.ts', import\.meta\.url\)/g

const rewriteEntryPointUrls: Plugin = {
  name: 'own-programs',
  transform: {
    filter: { id: /\.ts$/, code: 'import.meta.url' },
    handler: (code) => ({ code: code.replace(ENTRY_POINT_URL, "new URL('./$1.js', import.meta.url)"), map: null }),
  },
}

/**
 * Escapes non-ASCII characters to save memory. A single character outside Latin-1 makes V8 store the whole source at
 * two bytes per character. Escaping does not change the meaning of strings, template literals or regular expressions.
 * Line numbers in the source map stay valid.
 */
function escapeNonAscii(code: string): string {
  return code.replace(/[^\0-\x7f]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/**
 * Replaces imports of built-in Node modules with `getBuiltinModule` calls, to save time and memory at startup. An
 * `import` evaluates every export of a module. For `node:http`, that would load a second, unneeded HTTP client.
 */
function inlineBuiltinImports(code: string): string {
  return code.replace(/^import ([^*"]+) from "(node:[\w/]+)";$/gm, (_, clause: string, module: string) =>
    // A clause has a default import, named imports in braces, or both.
    clause
      .split(/, (?=\{)/)
      .map((names) => `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule("${module}");`)
      .join(' '),
  )
}

/** Collects the licences of the bundled packages, which must be distributed with them. */
function collectLicences(chunks: readonly OutputChunk[]): string {
  const packages = new Set(
    chunks.flatMap(({ moduleIds }) =>
      moduleIds.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replace(/^\0/, ''))?.[0] ?? []),
    ),
  )
  const texts = [...packages].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry))
    const text = file === undefined ? `Licence: ${license}` : readFileSync(join(folder, file), 'utf8').trim()
    return `${name} ${version}\n\n${text}\n`
  })
  return texts.join(`\n${'-'.repeat(80)}\n\n`)
}

const { output } = await build({
  cwd: root,
  platform: 'node',
  input: { main: 'src/main.ts', ...findEntryPoints() },
  plugins: [rewriteEntryPointUrls],
  checks: { ineffectiveDynamicImport: false },
  output: {
    dir: outputDir,
    cleanDir: true,
    format: 'esm',
    codeSplitting: { groups: CHUNK_GROUPS },
    // Minifying would save no memory, and error reports need the original names and lines.
    minify: false,
    comments: false,
    sourcemap: true,
    sourcemapExcludeSources: true,
    // Relative paths make the build reproducible in any directory.
    sourcemapPathTransform: (path, map) => relative(join(root, 'dist'), resolve(dirname(map), path)),
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  },
})
for (const [from, to] of Object.entries(DATA_DIRECTORIES))
  cpSync(join(root, from), join(outputDir, to), { recursive: true })
const chunks = output.filter((file) => file.type === 'chunk')
for (const { fileName, code } of chunks)
  writeFileSync(join(outputDir, fileName), escapeNonAscii(inlineBuiltinImports(code)))
const bundledPage = await bundlePage()
mkdirSync(join(outputDir, 'page/assets'), { recursive: true })
for (const [path, body] of bundledPage.files) writeFileSync(join(outputDir, 'page', path), body)
writeFileSync(join(outputDir, 'LICENSES.txt'), collectLicences([...chunks, ...bundledPage.chunks]))
const codeKilobytes = Math.round(chunks.reduce((sum, { code }) => sum + code.length, 0) / 1000)
console.log(
  `${relative(process.cwd(), outputDir)}/ written: ${chunks.length} files of code, ${codeKilobytes.toLocaleString('en')} kB.`,
)
