import type { Result } from '../../../core/result.ts'
import { shellWord } from '../../../core/visible.ts'
import type { ShellFailure } from '../../../ports/node-shell.ts'
import { runScript, unexpectedOutput } from '../run-script.ts'
import type { SshSettings } from '../settings.ts'
import { md5, PACKAGE } from './deb.ts'

export const SETTINGS_FILE = `/etc/default/${PACKAGE}`

/** The state of the package on a node. */
export type InstalledPackage = {
  /** The dpkg state, such as `installed`, `not-installed`, `config-files` or `half-configured`. */
  readonly state: string
  readonly version?: string
  /** The major version of Proxmox VE. */
  readonly pve?: number
  /** The watchdog's address as the node sees it. */
  readonly client: string
  /** The MD5 sums of the installed files, keyed by path. */
  readonly sums: ReadonlyMap<string, string>
  /** The content of the settings file, which is empty if the file does not exist. */
  readonly settings: Buffer
}

export type ComponentStatus = { readonly level: 'ok' | 'off' | 'warning'; readonly part: string; readonly text: string }

type ScriptOutputResult = Result<{ lines: readonly string[] }, ShellFailure>

const INSPECT_TIMEOUT_MS = 120_000
/** The timeout is long because pinning interface names rebuilds the initramfs of every kernel. */
const CHANGE_TIMEOUT_MS = 900_000
const OUTPUT_BEGIN_MARKER = `begin ${PACKAGE}`
const OUTPUT_END_MARKER = `end ${PACKAGE}`

const INSPECT_SCRIPT = `dpkg-query -W -f 'state \${db:Status-Status}\\nversion \${Version}\\n' ${PACKAGE} 2>/dev/null || true
pveversion 2>/dev/null | sed -n 's,^pve-manager/\\([0-9]*\\).*,pve \\1,p'
echo "client \${SSH_CONNECTION%% *}"
echo "settings $(base64 -w 0 ${SETTINGS_FILE} 2>/dev/null)"
dpkg-query -L ${PACKAGE} 2>/dev/null | xargs -r -d '\\n' md5sum 2>/dev/null | sed 's/^/sum /'`

/** Output goes to a file first, so that a lost connection does not stop dpkg halfway. */
const CHANGE_PRELUDE = `trap '' HUP
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
step() {
  "$@" >"$work/step" 2>&1 && cat "$work/step" >>"$work/log" && return
  if grep -q 'locked by another process' "$work/step"; then refuse 'apt or dpkg is running; try again when it has finished'; fi
  cat "$work/step" >&2
  exit 1
}`

const DPKG_PROGRESS = /^(?:Selecting|\(Reading|Preparing|Unpacking|Setting up|Removing|Purging|Processing) /

/** Manages the package on one node over SSH. */
export class RemotePackage {
  readonly #ssh: SshSettings
  readonly #node: string

  constructor(ssh: SshSettings, node: string) {
    this.#ssh = ssh
    this.#node = node
  }

  async look(): Promise<Result<InstalledPackage, ShellFailure>> {
    const ran = await this.#run(INSPECT_SCRIPT, INSPECT_TIMEOUT_MS)
    if (!ran.ok) return ran
    const all = (key: string) =>
      ran.lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1))
    return {
      ok: true,
      state: all('state')[0] ?? 'not-installed',
      version: all('version')[0] || undefined,
      pve: Number(all('pve')[0]) || undefined,
      client: all('client')[0] ?? '',
      sums: new Map(all('sum').map((line) => [line.slice(34), line.slice(0, 32)])),
      settings: Buffer.from(all('settings')[0] ?? '', 'base64'),
    }
  }

  async status(): Promise<Result<{ parts: readonly ComponentStatus[] }, ShellFailure>> {
    const ran = await this.#run(`${PACKAGE} status 2>&1 || true`, INSPECT_TIMEOUT_MS)
    if (!ran.ok) return ran
    const parts = ran.lines.map((line) => {
      const [, level = 'warning', part = 'package', text = line] = /^(ok|off|warning) +(\S+) +(.*)$/.exec(line) ?? []
      return { level: level as ComponentStatus['level'], part, text }
    })
    return { ok: true, parts }
  }

  /**
   * Installs `deb` if it is given, then writes and applies `settings`. `seen` is the state from which the diff was
   * computed.
   */
  write(seen: InstalledPackage, settings: string, deb?: Buffer): Promise<ScriptOutputResult> {
    const unchanged = `[ "$(cat ${SETTINGS_FILE} 2>/dev/null | md5sum)" = '${md5(seen.settings)}  -' ] ||
  refuse '${SETTINGS_FILE} has changed since the diff was shown; run the command again'`
    const store = `printf %s ${shellWord(settings)} >${SETTINGS_FILE}.new\nmv -f ${SETTINGS_FILE}.new ${SETTINGS_FILE}`
    if (deb === undefined) return this.#runChangeSteps([unchanged, store, `step ${PACKAGE} apply`])
    return this.#runChangeSteps([
      unchanged,
      `echo ${deb.toString('base64')} | base64 -d >"$work/${PACKAGE}.deb"`,
      // The settings are written between unpacking and configuring, so that the package never runs with other settings.
      `step dpkg --unpack "$work/${PACKAGE}.deb"`,
      store,
      `step dpkg --configure ${PACKAGE}`,
    ])
  }

  remove(): Promise<ScriptOutputResult> {
    return this.#runChangeSteps([`step dpkg --purge ${PACKAGE}`])
  }

  async #runChangeSteps(steps: readonly string[]): Promise<ScriptOutputResult> {
    const ran = await this.#run([CHANGE_PRELUDE, ...steps, 'cat "$work/log"'].join('\n'), CHANGE_TIMEOUT_MS)
    return ran.ok ? { ok: true, lines: ran.lines.filter((line) => !DPKG_PROGRESS.test(line)) } : ran
  }

  /** Runs a script on the node. It is wrapped in braces so that the shell runs nothing unless all of it has arrived. */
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
    const ran = await runScript(this.#ssh, this.#node, script, { timeoutMs })
    if (!ran.ok) return ran
    const lines = ran.stdout.split('\n')
    const [begin, end] = [lines.indexOf(OUTPUT_BEGIN_MARKER), lines.lastIndexOf(OUTPUT_END_MARKER)]
    return begin < 0 || end < 0 ? unexpectedOutput(this.#node) : { ok: true, lines: lines.slice(begin + 1, end) }
  }
}
