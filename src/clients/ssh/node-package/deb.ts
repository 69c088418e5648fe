import { createHash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { gzipSync } from 'node:zlib'
import { NODE_FILES, nodeFile } from '../node-files.ts'

export const PACKAGE = 'proxmox-watchdog-node'

type File = { readonly path: string; readonly text: string }

const MAINTAINER_SCRIPTS = ['postinst', 'prerm', 'postrm']
const MAINTAINER = 'The proxmox-watchdog authors <proxmox-watchdog@example.org>'
const TAR_BLOCK = 512

export const md5 = (content: string | Buffer) => createHash('md5').update(content).digest('hex')

function packageFiles(): File[] {
  const folder = (from: string, to: string) =>
    readdirSync(join(NODE_FILES, from), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(join(NODE_FILES, from), join(entry.parentPath, entry.name)))
      .sort()
      .map((path) => ({ path: `${to}/${path}`, text: nodeFile(`${from}/${path}`) }))
  return [
    { path: `/usr/sbin/${PACKAGE}`, text: nodeFile(PACKAGE) },
    ...folder('lib', `/usr/lib/${PACKAGE}`),
    ...folder('systemd', '/usr/lib/systemd/system'),
    { path: `/usr/share/doc/${PACKAGE}/copyright`, text: nodeFile('debian/copyright') },
  ]
}

/** Returns the MD5 sum of each file that the package installs, keyed by its path on the node. */
export function packageChecksums(): ReadonlyMap<string, string> {
  return new Map(packageFiles().map(({ path, text }) => [path, md5(text)]))
}

/** Builds the package in deb(5) format without dpkg-deb, which may not be installed where the watchdog runs. */
export function buildNodeDeb(version: string, date: Date, maintainer = MAINTAINER): Buffer {
  const files = packageFiles()
  const timeS = Math.floor(date.getTime() / 1000)
  const kilobytes = files.reduce((sum, { text }) => sum + Math.ceil(text.length / 1024), 0)
  const fields: Record<string, string> = { VERSION: version, MAINTAINER: maintainer, INSTALLED_SIZE: String(kilobytes) }
  const control = [
    { path: '/control', text: nodeFile('debian/control').replaceAll(/@(\w+)@/g, (_, name) => fields[name] ?? '') },
    { path: '/md5sums', text: files.map(({ path, text }) => `${md5(text)}  ${path.slice(1)}\n`).join('') },
    ...MAINTAINER_SCRIPTS.map((name) => ({ path: `/${name}`, text: nodeFile(`debian/${name}`) })),
  ]
  return Buffer.concat([
    Buffer.from('!<arch>\n'),
    arMember('debian-binary', Buffer.from('2.0\n'), timeS),
    arMember('control.tar.gz', gzipSync(tar(control, timeS)), timeS),
    arMember('data.tar.gz', gzipSync(tar(files, timeS)), timeS),
  ])
}

function arMember(name: string, body: Buffer, timeS: number): Buffer {
  const header = `${name.padEnd(16)}${String(timeS).padEnd(12)}0     0     100644  ${String(body.length).padEnd(10)}\`\n`
  return Buffer.concat([Buffer.from(header), body, Buffer.alloc(body.length % 2, '\n')])
}

/** Builds a tar archive that lists all parent directories, because dpkg does not create unlisted ones. */
function tar(files: readonly File[], timeS: number): Buffer {
  const parents = (path: string): string[] =>
    path === '/' ? [] : [...parents(dirname(path)), join(dirname(path), '/')]
  const folders = [...new Set(files.flatMap(({ path }) => parents(path)))].map((path) => ({ path, text: '' }))
  return Buffer.concat([...[...folders, ...files].map((file) => tarEntry(file, timeS)), Buffer.alloc(2 * TAR_BLOCK)])
}

/** Builds a ustar entry that is owned by root. */
function tarEntry({ path, text }: File, timeS: number): Buffer {
  if (path.length >= 100) throw new RangeError(`${path} is too long for a tar header`)
  const body = Buffer.from(text)
  const isFolder = path.endsWith('/')
  const mode = isFolder || text.startsWith('#!') ? 0o755 : 0o644
  const octal = (value: number, width: number) => `${value.toString(8).padStart(width - 1, '0')}\0`
  const entry = Buffer.alloc(TAR_BLOCK * (1 + Math.ceil(body.length / TAR_BLOCK)))
  entry.write(`.${path}`)
  entry.write(octal(mode, 8) + octal(0, 8) + octal(0, 8) + octal(body.length, 12) + octal(timeS, 12), 100)
  entry.write(isFolder ? '5' : '0', 156)
  entry.write('ustar\u000000root', 257)
  entry.write('root', 297)
  const checksum = entry.fill(' ', 148, 156).reduce((sum, byte) => sum + byte, 0)
  entry.write(octal(checksum, 7), 148)
  body.copy(entry, TAR_BLOCK)
  return entry
}
