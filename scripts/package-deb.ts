// `npm run package:deb -- amd64 arm64` builds the Debian packages on any machine. The default is this machine's
// architecture.
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { buildNodeDeb, NODE_PACKAGE_NAME } from '../src/clients/ssh/node-package/deb.ts'
import { listDebFiles, type PackageFile } from './package/deb-files.ts'

const root = fileURLToPath(new URL('..', import.meta.url))
const ARCHITECTURES = { amd64: 'x64', arm64: 'arm64' } as const
type Architecture = keyof typeof ARCHITECTURES

const { DEBFULLNAME = 'The proxmox-watchdog authors', DEBEMAIL = 'proxmox-watchdog@example.org' } = process.env
const maintainer = `${DEBFULLNAME} <${DEBEMAIL}>`

const USAGE = `Usage: npm run package:deb -- [amd64] [arm64] [node] [--version VERSION] [--output FOLDER] [--quick]
  node       build the package for Proxmox nodes (always built); if given alone, build nothing else
  --version  use this version instead of the one from package.json and the commit
  --output   the output directory (default: packages/)
  --quick    compress less, for a faster test build`

function git(...args: string[]): string {
  const { status, stdout } = spawnSync('git', ['-C', root, ...args], { encoding: 'utf8' })
  return status === 0 ? stdout.trim() : ''
}

/**
 * Returns the package version. A tagged release uses the plain version, and other commits get a suffix that sorts by
 * date.
 */
function packageVersion(date: Date): string {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const commit = git('rev-parse', 'HEAD').slice(0, 8)
  const isReleased = git('tag', '--points-at', 'HEAD').split('\n').includes(`v${version}`)
  if (commit === '' || isReleased) return version
  return `${version}+git${date.toISOString().replaceAll(/\D/g, '').slice(0, 12)}.${commit}`
}

/**
 * Returns the date for the package. The current time would make the build irreproducible, so the date comes from the
 * first of these sources that is available:
 * 1. `SOURCE_DATE_EPOCH`.
 * 2. The date of the last commit.
 * 3. The modification time of package.json.
 */
function sourceDate(): Date {
  const seconds = process.env.SOURCE_DATE_EPOCH || git('log', '-1', '--format=%ct')
  return seconds === '' ? statSync(join(root, 'package.json')).mtime : new Date(Number(seconds) * 1000)
}

function writeFiles(stagingDir: string, files: readonly PackageFile[]): void {
  for (const file of files) {
    const path = join(stagingDir, file.path)
    mkdirSync(dirname(path), { recursive: true })
    if ('link' in file) symlinkSync(file.link, path)
    else writeFileSync(path, file.content)
    if ('mode' in file) chmodSync(path, file.mode ?? 0o644)
  }
}

function writeControlFiles(
  stagingDir: string,
  files: readonly PackageFile[],
  fields: Readonly<Record<string, string>>,
): void {
  const readTemplate = (name: string) => readFileSync(join(root, 'deploy/debian', name), 'utf8')
  const regularFiles = files.filter((file) => 'content' in file)
  const kilobytes = regularFiles.reduce((sum, { content }) => sum + Math.ceil(Buffer.byteLength(content) / 1024), 0)
  const substitutions: Readonly<Record<string, string>> = { ...fields, INSTALLED_SIZE: String(kilobytes) }
  const checksums = regularFiles.map(
    ({ path, content }) => `${createHash('md5').update(content).digest('hex')}  ${path}\n`,
  )
  writeFiles(join(stagingDir, 'DEBIAN'), [
    {
      path: 'control',
      content: readTemplate('control').replaceAll(/@(\w+)@/g, (_, name: string) => substitutions[name] ?? ''),
      mode: 0o644,
    },
    { path: 'md5sums', content: checksums.join(''), mode: 0o644 },
    {
      path: 'conffiles',
      content: regularFiles.flatMap(({ path }) => (path.startsWith('etc/') ? `/${path}\n` : [])).join(''),
      mode: 0o644,
    },
    ...['preinst', 'postinst', 'prerm', 'postrm'].map((path) => ({ path, content: readTemplate(path), mode: 0o755 })),
  ])
}

function buildPackage(
  architecture: Architecture,
  version: string,
  date: Date,
  output: string,
  isQuick: boolean,
): string {
  const stagingDir = mkdtempSync(join(tmpdir(), 'proxmox-watchdog-deb-'))
  try {
    // The build goes to a temporary directory, so that it does not conflict with an existing dist/.
    execFileSync(process.execPath, [join(root, 'scripts/build.ts'), `${stagingDir}.built`], {
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    const files = listDebFiles({
      root,
      buildDirectory: `${stagingDir}.built`,
      cpu: ARCHITECTURES[architecture],
      version,
      date,
      maintainer,
    })
    writeFiles(stagingDir, files)
    writeControlFiles(stagingDir, files, { VERSION: version, ARCHITECTURE: architecture, MAINTAINER: maintainer })
    // Set directory permissions explicitly, because they would otherwise depend on the umask.
    for (const entry of readdirSync(stagingDir, { recursive: true, withFileTypes: true })) {
      if (entry.isDirectory()) chmodSync(join(entry.parentPath, entry.name), 0o755)
    }
    chmodSync(stagingDir, 0o755)
    const file = join(output, `proxmox-watchdog_${version}_${architecture}.deb`)
    const compression = isQuick ? ['-Zgzip', '-z1'] : ['-Zxz']
    execFileSync('dpkg-deb', ['--root-owner-group', ...compression, '--build', stagingDir, file], {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, SOURCE_DATE_EPOCH: String(date.getTime() / 1000), DPKG_DEB_THREADS_MAX: '2' },
    })
    return file
  } finally {
    for (const path of [stagingDir, `${stagingDir}.built`]) rmSync(path, { recursive: true, force: true })
  }
}

function main(): number {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { version: { type: 'string' }, output: { type: 'string' }, quick: { type: 'boolean', default: false } },
  })
  const unknownArchitecture = positionals.find((arg) => arg !== 'node' && !Object.hasOwn(ARCHITECTURES, arg))
  if (unknownArchitecture !== undefined) {
    console.error(`The architecture ${unknownArchitecture} is not supported.\n${USAGE}`)
    return 64
  }
  if (spawnSync('dpkg-deb', ['--version']).status !== 0) {
    console.error('dpkg-deb is missing. Install dpkg, which Debian and its derivatives include.')
    return 69
  }
  const date = sourceDate()
  const version = values.version ?? packageVersion(date)
  if (!/^\d[\w.+~-]*$/.test(version)) {
    console.error(
      `${version} is not a Debian version. It must begin with a digit and contain only letters, digits and .+~-`,
    )
    return 64
  }
  const output = values.output ?? join(root, 'packages')
  mkdirSync(output, { recursive: true })
  const hostArchitecture: Architecture = process.arch === 'arm64' ? 'arm64' : 'amd64'
  const requestedArchitectures = positionals.filter((arg) => arg !== 'node') as Architecture[]
  for (const architecture of positionals.length > 0 ? requestedArchitectures : [hostArchitecture]) {
    const file = buildPackage(architecture, version, date, output, values.quick)
    console.log(`${file} (${Math.round(statSync(file).size / 1e6)} MB)`)
  }
  const nodePackagePath = join(output, `${NODE_PACKAGE_NAME}_${version}_all.deb`)
  writeFileSync(nodePackagePath, buildNodeDeb(version, date, maintainer))
  console.log(`${nodePackagePath} (${Math.round(statSync(nodePackagePath).size / 1e3)} kB)`)
  return 0
}

process.exitCode = main()
