import { shellQuote } from '../../../core/escape.ts'
import type { Result } from '../../../core/result.ts'
import type { ShellFailure } from '../../../ports/node-shell.ts'
import { runScript, unexpectedOutputFailure } from '../run-script.ts'
import type { SshSettings } from '../settings.ts'
import { md5, NODE_PACKAGE_NAME } from './deb.ts'

export const NODE_SETTINGS_FILE = `/etc/default/${NODE_PACKAGE_NAME}`

/** The state of the package on a node. */
export type InstalledPackage = {
  /** The dpkg state, such as `installed`, `not-installed`, `config-files` or `half-configured`. */
  readonly state: string
  readonly version?: string
  /** The major version of Proxmox VE. */
  readonly pveMajorVersion?: number
  /** The source address of the watchdog's SSH connection, as seen by the node. */
  readonly clientAddress: string
  /** The MD5 sums of the installed files, keyed by path. */
  readonly checksums: ReadonlyMap<string, string>
  /** The content of the settings file, which is empty if the file does not exist. */
  readonly settings: Buffer
}

export type ComponentStatus = { readonly level: 'ok' | 'off' | 'warning'; readonly part: string; readonly text: string }

type ScriptOutputResult = Result<{ lines: readonly string[] }, ShellFailure>

const INSPECT_TIMEOUT_MS = 120_000
/**
 * The timeout for scripts that change the package. It is long because pinning network interface names rebuilds the
 * initramfs of every kernel.
 */
const PACKAGE_CHANGE_TIMEOUT_MS = 900_000
const OUTPUT_BEGIN_MARKER = `begin ${NODE_PACKAGE_NAME}`
const OUTPUT_END_MARKER = `end ${NODE_PACKAGE_NAME}`

const INSPECT_SCRIPT = `dpkg-query -W -f 'state \${db:Status-Status}\\nversion \${Version}\\n' ${NODE_PACKAGE_NAME} 2>/dev/null || true
pveversion 2>/dev/null | sed -n 's,^pve-manager/\\([0-9]*\\).*,pve \\1,p'
echo "client \${SSH_CONNECTION%% *}"
echo "settings $(base64 -w 0 ${NODE_SETTINGS_FILE} 2>/dev/null)"
dpkg-query -L ${NODE_PACKAGE_NAME} 2>/dev/null | xargs -r -d '\\n' md5sum 2>/dev/null | sed 's/^/sum /'`

/**
 * The shell code at the start of the scripts that modify the package. It defines `step`, which runs a command and
 * redirects its output to a file. This lets dpkg keep running if the SSH connection drops.
 */
const DPKG_SCRIPT_PRELUDE = `trap '' HUP
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
step() {
  "$@" >"$work/step" 2>&1 && cat "$work/step" >>"$work/log" && return
  if grep -q 'locked by another process' "$work/step"; then refuse 'apt or dpkg is running; try again when it has finished'; fi
  cat "$work/step" >&2
  exit 1
}`

const DPKG_PROGRESS_PATTERN = /^(?:Selecting|\(Reading|Preparing|Unpacking|Setting up|Removing|Purging|Processing) /

/** Manages the proxmox-watchdog-node package on one node over SSH. */
export class RemotePackage {
  readonly #ssh: SshSettings
  readonly #node: string

  constructor(ssh: SshSettings, node: string) {
    this.#ssh = ssh
    this.#node = node
  }

  async inspect(): Promise<Result<InstalledPackage, ShellFailure>> {
    const result = await this.#run(INSPECT_SCRIPT, INSPECT_TIMEOUT_MS)
    if (!result.ok) return result
    const getValues = (key: string) =>
      result.lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1))
    return {
      ok: true,
      state: getValues('state')[0] ?? 'not-installed',
      version: getValues('version')[0] || undefined,
      pveMajorVersion: Number(getValues('pve')[0]) || undefined,
      clientAddress: getValues('client')[0] ?? '',
      checksums: new Map(getValues('sum').map((line) => [line.slice(34), line.slice(0, 32)])),
      settings: Buffer.from(getValues('settings')[0] ?? '', 'base64'),
    }
  }

  async status(): Promise<Result<{ components: readonly ComponentStatus[] }, ShellFailure>> {
    const result = await this.#run(`${NODE_PACKAGE_NAME} status 2>&1 || true`, INSPECT_TIMEOUT_MS)
    if (!result.ok) return result
    const components = result.lines.map((line) => {
      const [, level = 'warning', part = 'package', text = line] = /^(ok|off|warning) +(\S+) +(.*)$/.exec(line) ?? []
      return { level: level as ComponentStatus['level'], part, text }
    })
    return { ok: true, components }
  }

  /**
   * Installs `deb` if it is given, then writes and applies `settings`. Makes no changes if the settings file on the
   * node no longer matches `installed`, because the diff shown to the user is then out of date.
   */
  write(installed: InstalledPackage, settings: string, deb?: Buffer): Promise<ScriptOutputResult> {
    const assertUnchanged = `[ "$(cat ${NODE_SETTINGS_FILE} 2>/dev/null | md5sum)" = '${md5(installed.settings)}  -' ] ||
  refuse '${NODE_SETTINGS_FILE} has changed since the diff was shown; run the command again'`
    const writeSettings = `printf %s ${shellQuote(settings)} >${NODE_SETTINGS_FILE}.new\nmv -f ${NODE_SETTINGS_FILE}.new ${NODE_SETTINGS_FILE}`
    if (deb === undefined)
      return this.#runChangeSteps([assertUnchanged, writeSettings, `step ${NODE_PACKAGE_NAME} apply`])
    return this.#runChangeSteps([
      assertUnchanged,
      `echo ${deb.toString('base64')} | base64 -d >"$work/${NODE_PACKAGE_NAME}.deb"`,
      // Write the settings between unpacking and configuring, so that the package never starts with old or default
      // settings.
      `step dpkg --unpack "$work/${NODE_PACKAGE_NAME}.deb"`,
      writeSettings,
      `step dpkg --configure ${NODE_PACKAGE_NAME}`,
    ])
  }

  remove(): Promise<ScriptOutputResult> {
    return this.#runChangeSteps([`step dpkg --purge ${NODE_PACKAGE_NAME}`])
  }

  async #runChangeSteps(steps: readonly string[]): Promise<ScriptOutputResult> {
    const result = await this.#run(
      [DPKG_SCRIPT_PRELUDE, ...steps, 'cat "$work/log"'].join('\n'),
      PACKAGE_CHANGE_TIMEOUT_MS,
    )
    return result.ok ? { ok: true, lines: result.lines.filter((line) => !DPKG_PROGRESS_PATTERN.test(line)) } : result
  }

  /**
   * Runs a script on the node. The script is wrapped in braces, so that the shell runs nothing if the script is
   * truncated in transit.
   */
  async #run(body: string, timeoutMs: number): Promise<ScriptOutputResult> {
    const script = `{
set -e
umask 022
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
refuse() { echo "refused $1"; exit 3; }
printf '\\n${OUTPUT_BEGIN_MARKER}\\n'
[ "$(id -u)" = 0 ] || refuse 'root privileges are required; set ssh.user of its cluster to root'
${body}
echo '${OUTPUT_END_MARKER}'
} </dev/null
`
    const result = await runScript(this.#ssh, this.#node, script, { timeoutMs })
    if (!result.ok) return result
    const lines = result.stdout.split('\n')
    const [begin, end] = [lines.indexOf(OUTPUT_BEGIN_MARKER), lines.lastIndexOf(OUTPUT_END_MARKER)]
    return begin < 0 || end < 0 ? unexpectedOutputFailure(this.#node) : { ok: true, lines: lines.slice(begin + 1, end) }
  }
}
