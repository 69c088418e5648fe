import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

export type TestPackage = {
  readonly name: string
  readonly version: string
  /** The files by path. Those that start with `#!` are executable, and those in /etc are conffiles. */
  readonly files?: Readonly<Record<string, string>>
  /** Shell commands, run by `sh -e`. */
  readonly postinst?: string
  /** Other members of the control archive, such as `templates`. */
  readonly control?: Readonly<Record<string, string>>
  /** Other control fields, such as `Depends`. */
  readonly fields?: Readonly<Record<string, string>>
  readonly security?: boolean
}

const LABELS = { stable: 'Debian', 'stable-security': 'Debian-Security' }

/** An unsigned apt repository in a temporary folder, with a main and a security suite labelled as Debian's are. */
export class PackageRepository {
  readonly folder = mkdtempSync(join(tmpdir(), 'watchdog-packages-'))
  #entries: { readonly suite: string; readonly text: string }[] = []

  constructor() {
    chmodSync(this.folder, 0o755)
    this.#index()
  }

  /** Returns the lines for sources.list, given that the folder is available at `uri`. */
  sources(uri: string): string {
    return Object.keys(LABELS)
      .map((suite) => `deb [trusted=yes arch=all lang=none] ${uri} ${suite} main\n`)
      .join('')
  }

  /** Adds packages, as `NAME_VERSION.deb`. Earlier versions stay. */
  publish(...packages: readonly TestPackage[]): void {
    for (const each of packages) {
      this.#entries.push({ suite: each.security ? 'stable-security' : 'stable', text: this.#build(each) })
    }
    this.#index()
  }

  clear(): void {
    this.#entries = []
    this.#index()
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }

  #build({ name, version, files = {}, postinst, control, fields }: TestPackage): string {
    const tree = join(this.folder, 'building')
    const about = { Package: name, Version: version, Architecture: 'all', Maintainer: 'Tests', ...fields }
    const head = stanza({ ...about, Description: 'made by a test' })
    const conffiles = Object.keys(files).filter((path) => path.startsWith('/etc/'))
    const members = {
      control: head,
      conffiles: conffiles.map((path) => `${path}\n`).join(''),
      ...(postinst !== undefined && { postinst: `#!/bin/sh\nset -e\n${postinst}\n` }),
      ...control,
    }
    for (const [path, text] of Object.entries(files)) write(join(tree, path), text)
    for (const [member, text] of Object.entries(members)) write(join(tree, 'DEBIAN', member), text)
    const file = `${name}_${version}.deb`
    execFileSync('dpkg-deb', ['--root-owner-group', '-Znone', '--build', tree, join(this.folder, file)])
    rmSync(tree, { recursive: true })
    const bytes = readFileSync(join(this.folder, file))
    return `${head}${stanza({ Filename: file, Size: String(bytes.length), SHA256: sha256(bytes) })}\n`
  }

  #index(): void {
    for (const [suite, label] of Object.entries(LABELS)) {
      const list = this.#entries.flatMap((entry) => (entry.suite === suite ? [entry.text] : [])).join('')
      const path = 'main/binary-all/Packages'
      write(join(this.folder, 'dists', suite, path), list)
      const about = { Origin: 'Debian', Label: label, Suite: suite, Codename: suite, Date: new Date().toUTCString() }
      const head = stanza({ ...about, Architectures: 'all', Components: 'main' })
      const sums = `SHA256:\n ${sha256(list)} ${Buffer.byteLength(list)} ${path}\n`
      write(join(this.folder, 'dists', suite, 'Release'), head + sums)
    }
  }
}

function stanza(fields: Readonly<Record<string, string>>): string {
  return Object.entries(fields)
    .map(([field, value]) => `${field}: ${value}\n`)
    .join('')
}

function sha256(data: string | Buffer): string {
  return createHash('sha256').update(data).digest('hex')
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
}
