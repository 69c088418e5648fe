// Makes `dist/`, or the folder that is named, the program in the form in which packages carry it: `npm run build`.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type OutputChunk, type Plugin } from 'rolldown'
import { bundlePage } from './page/bundle.ts'

const root = fileURLToPath(new URL('..', import.meta.url))
const target = resolve(process.argv[2] ?? join(root, 'dist'))

/** Files beside the code that it reads when it runs. Chunks lie flat in `dist/`, so that `import.meta` finds them there. */
const DATA = {
  'src/store/migrations': 'migrations',
  'deploy/node': 'node',
  'src/ssh/updates/host-scripts': 'host-scripts',
}

/** Programs of their own that the code starts by `new URL('./NAME.ts', import.meta.url)`, such as workers. */
function ownPrograms(): Readonly<Record<string, string>> {
  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
  const found = sources
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts') && !path.includes('/testing/'))
    .flatMap((path) => {
      const text = readFileSync(join(root, 'src', path), 'utf8')
      return [...text.matchAll(OWN_PROGRAM)].map(([, name = '']) => [name, join('src', dirname(path), `${name}.ts`)])
    })
  const programs = Object.fromEntries(found)
  const hidden = found.find(([name = '', path]) => programs[name] !== path)
  if (hidden) throw new Error(`${hidden[1]} has the name of another program, and dist/ is flat. Rename one of them.`)
  return programs
}

const OWN_PROGRAM = /new URL\('\.\/([\w-]+)\.ts', import\.meta\.url\)/g

const pointToBuilt: Plugin = {
  name: 'own-programs',
  transform: {
    filter: { id: /\.ts$/, code: 'import.meta.url' },
    handler: (code) => ({ code: code.replace(OWN_PROGRAM, "new URL('./$1.js', import.meta.url)"), map: null }),
  },
}

/**
 * V8 keeps a source with one character beyond Latin-1 in twice the memory. Escapes mean the same in strings, templates
 * and patterns, and lines stay where the source map has them.
 */
function onlyAscii(code: string): string {
  return code.replace(/[^\0-\x7f]/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/**
 * `import` reads every export of a module of Node, and one of `node:http` brings a second HTTP client with it, which takes
 * time and memory at each start. Modules that are asked for by name keep it where it is.
 */
function withoutFacades(code: string): string {
  return code.replace(/^import (\w+|\{[^}]*\}) from "(node:[\w/]+)";$/gm, (_, names: string, module: string) => {
    const taken = names.replaceAll(' as ', ': ')
    return `const ${taken} = globalThis.process.getBuiltinModule("${module}");`
  })
}

/** The licences of what is bundled ask to be passed on with it. */
function licences(chunks: readonly OutputChunk[]): string {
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
  input: { main: 'src/main.ts', ...ownPrograms() },
  plugins: [pointToBuilt],
  checks: { ineffectiveDynamicImport: false },
  output: {
    dir: target,
    cleanDir: true,
    format: 'esm',
    // Not minified: that saves no memory, and names and lines are what a report of an error needs.
    minify: false,
    comments: false,
    sourcemap: true,
    sourcemapExcludeSources: true,
    // The same wherever it is built.
    sourcemapPathTransform: (path, map) => relative(join(root, 'dist'), resolve(dirname(map), path)),
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
  },
})
for (const [from, to] of Object.entries(DATA)) cpSync(join(root, from), join(target, to), { recursive: true })
const chunks = output.filter((file) => file.type === 'chunk')
for (const { fileName, code } of chunks) writeFileSync(join(target, fileName), onlyAscii(withoutFacades(code)))
const page = await bundlePage()
mkdirSync(join(target, 'page/assets'), { recursive: true })
for (const [path, body] of page.files) writeFileSync(join(target, 'page', path), body)
writeFileSync(join(target, 'LICENSES.txt'), licences([...chunks, ...page.chunks]))
const kilobytes = Math.round(chunks.reduce((sum, { code }) => sum + code.length, 0) / 1000)
console.log(
  `${relative(process.cwd(), target)}/ written: ${chunks.length} files of code, ${kilobytes.toLocaleString('en')} kB.`,
)
