import { createHash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { gzipSync } from 'node:zlib'
import { NODE_FILES_DIR, readNodeFile } from '../node-files.ts'

export const NODE_PACKAGE_NAME = 'proxmox-watchdog-node'

type PackageFile = { readonly path: string; readonly text: string }

const MAINTAINER_SCRIPTS = ['postinst', 'prerm', 'postrm']
const MAINTAINER = 'The proxmox-watchdog authors <proxmox-watchdog@example.org>'
const TAR_BLOCK_BYTES = 512

export const md5 = (content: string | Buffer) => createHash('md5').update(content).digest('hex')

function listPackageFiles(): PackageFile[] {
  const listDirectory = (from: string, to: string) =>
    readdirSync(join(NODE_FILES_DIR, from), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(join(NODE_FILES_DIR, from), join(entry.parentPath, entry.name)))
      .sort()
      .map((path) => ({ path: `${to}/${path}`, text: readNodeFile(`${from}/${path}`) }))
  return [
    { path: `/usr/sbin/${NODE_PACKAGE_NAME}`, text: readNodeFile(NODE_PACKAGE_NAME) },
    ...listDirectory('lib', `/usr/lib/${NODE_PACKAGE_NAME}`),
    ...listDirectory('systemd', '/usr/lib/systemd/system'),
    // The hook is not a conffile, so that it also goes if the package is removed without a purge.
    ...listDirectory('apt', '/etc/apt/apt.conf.d'),
    { path: `/usr/share/doc/${NODE_PACKAGE_NAME}/copyright`, text: readNodeFile('debian/copyright') },
  ]
}

/** Returns the MD5 sum of each file that the package installs, keyed by its path on the node. */
export function packageChecksums(): ReadonlyMap<string, string> {
  return new Map(listPackageFiles().map(({ path, text }) => [path, md5(text)]))
}

/**
 * Builds the node package in deb(5) format. It does not use dpkg-deb, which may not be installed on the watchdog's
 * machine.
 */
export function buildNodeDeb(version: string, date: Date, maintainer = MAINTAINER): Buffer {
  const files = listPackageFiles()
  const timeS = Math.floor(date.getTime() / 1000)
  const kilobytes = files.reduce((sum, { text }) => sum + Math.ceil(text.length / 1024), 0)
  const fields: Record<string, string> = { VERSION: version, MAINTAINER: maintainer, INSTALLED_SIZE: String(kilobytes) }
  const control = [
    { path: '/control', text: readNodeFile('debian/control').replaceAll(/@(\w+)@/g, (_, name) => fields[name] ?? '') },
    { path: '/md5sums', text: files.map(({ path, text }) => `${md5(text)}  ${path.slice(1)}\n`).join('') },
    ...MAINTAINER_SCRIPTS.map((name) => ({ path: `/${name}`, text: readNodeFile(`debian/${name}`) })),
  ]
  return Buffer.concat([
    Buffer.from('!<arch>\n'),
    buildArMember('debian-binary', Buffer.from('2.0\n'), timeS),
    buildArMember('control.tar.gz', gzipSync(buildTar(control, timeS)), timeS),
    buildArMember('data.tar.gz', gzipSync(buildTar(files, timeS)), timeS),
  ])
}

function buildArMember(name: string, body: Buffer, timeS: number): Buffer {
  const header = `${name.padEnd(16)}${String(timeS).padEnd(12)}0     0     100644  ${String(body.length).padEnd(10)}\`\n`
  return Buffer.concat([Buffer.from(header), body, Buffer.alloc(body.length % 2, '\n')])
}

/** Builds a tar archive that lists all parent directories, because dpkg does not create unlisted ones. */
function buildTar(files: readonly PackageFile[], timeS: number): Buffer {
  const parents = (path: string): string[] =>
    path === '/' ? [] : [...parents(dirname(path)), join(dirname(path), '/')]
  const folders = [...new Set(files.flatMap(({ path }) => parents(path)))].map((path) => ({ path, text: '' }))
  return Buffer.concat([
    ...[...folders, ...files].map((file) => buildTarEntry(file, timeS)),
    Buffer.alloc(2 * TAR_BLOCK_BYTES),
  ])
}

/** Builds a ustar entry that is owned by root. */
function buildTarEntry({ path, text }: PackageFile, timeS: number): Buffer {
  if (path.length >= 100) throw new RangeError(`${path} is too long for a tar header`)
  const body = Buffer.from(text)
  const isFolder = path.endsWith('/')
  const mode = isFolder || text.startsWith('#!') ? 0o755 : 0o644
  const octal = (value: number, width: number) => `${value.toString(8).padStart(width - 1, '0')}\0`
  const entry = Buffer.alloc(TAR_BLOCK_BYTES * (1 + Math.ceil(body.length / TAR_BLOCK_BYTES)))
  entry.write(`.${path}`)
  entry.write(octal(mode, 8) + octal(0, 8) + octal(0, 8) + octal(body.length, 12) + octal(timeS, 12), 100)
  entry.write(isFolder ? '5' : '0', 156)
  entry.write('ustar\u000000root', 257)
  entry.write('root', 297)
  const checksum = entry.fill(' ', 148, 156).reduce((sum, byte) => sum + byte, 0)
  entry.write(octal(checksum, 7), 148)
  body.copy(entry, TAR_BLOCK_BYTES)
  return entry
}
