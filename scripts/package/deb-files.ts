import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { gzipSync } from 'node:zlib'
import { buildProgram } from '../../src/cli/program.ts'
import { NULL_CLI } from '../../src/cli/reference.ts'
import { renderBashCompletion, renderFishCompletion, renderZshCompletion } from './completion.ts'
import { ensureNode } from './ensure-node.ts'
import { renderManPage } from './man-page.ts'
import { rewriteLinks } from './manual-links.ts'
import { stripElf } from './strip-elf.ts'

/** A file or symbolic link in the package, with its path from the root. The mode defaults to 0644. */
export type PackageFile =
  | { readonly path: string; readonly content: string | Buffer; readonly mode?: number }
  | { readonly path: string; readonly link: string }

export type PackageBuildInfo = {
  readonly root: string
  /** The directory that contains the built program. */
  readonly buildDirectory: string
  readonly cpu: 'x64' | 'arm64'
  readonly version: string
  readonly date: Date
  readonly maintainer: string
}

const INSTALL_DIR = 'usr/lib/proxmox-watchdog'
const ANSIBLE_DIR = 'usr/share/proxmox-watchdog/ansible'
const DOC_DIR = 'usr/share/doc/proxmox-watchdog'
const TOP_LEVEL_PAGES = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md', 'SECURITY.md']

/** Returns all files that the package installs. */
export function listDebFiles(buildInfo: PackageBuildInfo): PackageFile[] {
  const { root, version, date } = buildInfo
  const read = (path: string) => readFileSync(join(root, path))
  const nodeDir = ensureNode(root, buildInfo.cpu)
  const program = buildProgram(NULL_CLI)
  const notices = [
    readFileSync(join(buildInfo.buildDirectory, 'LICENSES.txt')),
    `Node.js\n\n${readFileSync(join(nodeDir, 'LICENSE'))}`,
  ]
  return [
    { path: `${INSTALL_DIR}/bin/proxmox-watchdog`, content: read('bin/proxmox-watchdog'), mode: 0o755 },
    { path: `${INSTALL_DIR}/bin/node`, content: read('bin/node'), mode: 0o755 },
    { path: `${INSTALL_DIR}/bin/node-here`, content: stripElf(readFileSync(join(nodeDir, 'bin/node'))), mode: 0o755 },
    { path: `${INSTALL_DIR}/package.json`, content: '{ "name": "proxmox-watchdog", "type": "module" }\n' },
    ...listDirectory(buildInfo.buildDirectory, /^(?!LICENSES)/).map((path) => ({
      path: `${INSTALL_DIR}/dist/${path}`,
      content: readFileSync(join(buildInfo.buildDirectory, path)),
    })),
    { path: 'usr/bin/proxmox-watchdog', link: '../lib/proxmox-watchdog/bin/proxmox-watchdog' },
    {
      path: 'usr/lib/systemd/system/proxmox-watchdog.service',
      content: toPackagedSystemdUnit(read('deploy/systemd/proxmox-watchdog.service')),
    },
    { path: 'usr/bin/patch-guests', link: '../share/proxmox-watchdog/ansible/patch-guests' },
    ...['proxmox-watchdog-patching.service', 'proxmox-watchdog-patching.timer'].map((name) => ({
      path: `usr/lib/systemd/system/${name}`,
      content: read(`deploy/systemd/${name}`)
        .toString()
        .replace('/opt/proxmox-watchdog/deploy/ansible/', '/usr/bin/')
        .replace('/opt/proxmox-watchdog/', `/${DOC_DIR}/`),
    })),
    { path: 'usr/lib/sysusers.d/proxmox-watchdog.conf', content: read('deploy/debian/sysusers.conf') },
    { path: 'usr/share/lintian/overrides/proxmox-watchdog', content: read('deploy/debian/lintian-overrides') },
    { path: 'etc/proxmox-watchdog/config.example.yaml', content: read('deploy/debian/config.example.yaml') },
    { path: 'usr/share/bash-completion/completions/proxmox-watchdog', content: renderBashCompletion(program) },
    { path: 'usr/share/zsh/vendor-completions/_proxmox-watchdog', content: renderZshCompletion(program) },
    {
      path: 'usr/share/fish/vendor_completions.d/proxmox-watchdog.fish',
      content: renderFishCompletion(program),
    },
    {
      path: 'usr/share/man/man1/proxmox-watchdog.1.gz',
      content: gzipWithMaxCompression(renderManPage(program, version, date)),
    },
    {
      path: `${DOC_DIR}/copyright`,
      content: `${read('LICENSE')}
The licences of the bundled components are in notices.gz in this directory.
`,
    },
    {
      path: `${DOC_DIR}/notices.gz`,
      content: gzipWithMaxCompression(
        notices.join(`
${'='.repeat(80)}

`),
      ),
    },
    { path: `${DOC_DIR}/changelog.gz`, content: gzipWithMaxCompression(renderDebianChangelog(buildInfo)) },
    ...listManualAndPlaybooks(root),
  ].map((file) => ('link' in file ? file : { mode: 0o644, ...file }))
}

/** Returns the manual and the files that it links to. The links of its pages are adapted to the package. */
function listManualAndPlaybooks(root: string): PackageFile[] {
  const mapDirectory = (from: string, to: string, namePattern?: RegExp) =>
    listDirectory(join(root, from), namePattern).map((path) => [`${from}/${path}`, `${to}/${path}`] as const)
  const files = new Map<string, string>([
    ...TOP_LEVEL_PAGES.map((name) => [name, `${DOC_DIR}/${name}`] as const),
    ['CHANGELOG.md', `${DOC_DIR}/NEWS.md.gz`],
    ...mapDirectory('docs', `${DOC_DIR}/docs`, /\.(?:md|png|yaml)$/),
    ...mapDirectory('examples', `${DOC_DIR}/examples`),
    ...mapDirectory('deploy/prometheus', `${DOC_DIR}/examples/prometheus`, /^[^.]+\.yml$/),
    ...mapDirectory('deploy/ansible', ANSIBLE_DIR, /(?<!\.pyc)$/),
  ])
  const directories = [...files].map(([source, path]) => [dirname(source), dirname(path)] as const)
  const linkTargets = new Map([...files, ...directories])
  return [...files].map(([source, path]) => {
    const original = readFileSync(join(root, source))
    const content = source.endsWith('.md') ? rewriteLinks(original.toString(), source, linkTargets) : original
    const isPlaybookScript = path.startsWith(ANSIBLE_DIR) && original.toString().startsWith('#!')
    return {
      path,
      content: path.endsWith('.gz') ? gzipWithMaxCompression(content) : content,
      mode: isPlaybookScript ? 0o755 : 0o644,
    }
  })
}

/** Returns the files below a directory whose names match, sorted and relative to that directory. */
function listDirectory(directory: string, namePattern = /./): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && namePattern.test(entry.name))
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)))
    .sort()
}

const gzipWithMaxCompression = (text: string | Buffer) => gzipSync(text, { level: 9 })

/**
 * Adapts the repository's systemd unit to the paths of the Debian package. The resulting unit does not start without a
 * configuration file.
 */
function toPackagedSystemdUnit(checkoutUnit: Buffer): string {
  return checkoutUnit
    .toString()
    .replace(
      /^Documentation=.*$/m,
      `Documentation=man:proxmox-watchdog(1) file:///${DOC_DIR}/README.md\nAssertPathExists=/etc/proxmox-watchdog/config.yaml`,
    )
    .replaceAll('/opt/proxmox-watchdog/bin/', '/usr/bin/')
}

function renderDebianChangelog({ version, date, maintainer }: PackageBuildInfo): string {
  const formattedDate = date.toUTCString().replace('GMT', '+0000')
  return `proxmox-watchdog (${version}) stable; urgency=medium\n\n  * See NEWS.md.gz in this directory for the changes.\n\n -- ${maintainer}  ${formattedDate}\n`
}
