import { buildNodeDeb, PACKAGE, packageChecksums } from '../../clients/ssh/node-package/deb.ts'
import {
  type ComponentStatus,
  type InstalledPackage,
  RemotePackage,
  SETTINGS_FILE,
} from '../../clients/ssh/node-package/remote.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Failure, Result } from '../../core/result.ts'
import { VERSION } from '../../version.ts'
import { configuredClusters } from '../proxmox/configured.ts'
import { renderSettingsFile } from './settings-file.ts'

export type PackageCommand = 'install' | 'configure' | 'remove'

/** The failure of an operation on a node. `code` is set if SSH failed. */
export type NodeFailure = Failure<{ code?: string }>

export type PackageChange = {
  /**
   * The lines start with `+`, `-`, `~` (a replaced file) or a space (a heading). The list is empty if nothing changes.
   */
  readonly diff: readonly string[]
  /** Applies the change and returns the output of the node. */
  readonly apply: () => Promise<Result<{ lines: readonly string[] }, NodeFailure>>
}

export type NodeStatus = { readonly version?: string; readonly parts: readonly ComponentStatus[] }

const SUPPORTED_PVE = [7, 8, 9]

/** Compares the package installed on a node with what the configuration requires. */
export class ManagedNode {
  readonly name: string
  readonly #configuration: Configuration

  constructor(configuration: Configuration, name: string) {
    this.#configuration = configuration
    this.name = name
  }

  /** Computes the changes that the given command would make, without applying them. */
  async plan(verb: PackageCommand): Promise<Result<PackageChange, NodeFailure>> {
    const looked = await this.#inspect()
    if (!looked.ok) return looked
    const { remote, seen } = looked
    if (verb === 'remove') return { ok: true, diff: removalDiff(seen), apply: () => remote.remove() }
    const settings = this.#desiredSettings(seen)
    if (settings === undefined) return { ok: false, sentence: `${this.name} is not listed in \`nodes.hosts\`.` }
    if (verb === 'configure' && seen.state !== 'installed') {
      return { ok: false, sentence: `The package is not installed on ${this.name}: ${this.#commandHint('install')}.` }
    }
    if (!SUPPORTED_PVE.includes(seen.pve ?? 0)) {
      const runs = seen.pve === undefined ? 'is not a Proxmox VE node' : `runs Proxmox VE ${seen.pve}`
      return {
        ok: false,
        sentence: `${this.name} ${runs}; the package supports versions 7 to 9. To skip this host, list only supported nodes in \`nodes.hosts\`.`,
      }
    }
    const files = verb === 'install' ? packageDiff(seen) : []
    return {
      ok: true,
      diff: [...files, ...settingsDiff(seen, settings)],
      apply: () => remote.write(seen, settings, files.length > 0 ? buildNodeDeb(VERSION, new Date()) : undefined),
    }
  }

  async status(): Promise<Result<NodeStatus, NodeFailure>> {
    const looked = await this.#inspect()
    if (!looked.ok) return looked
    const { remote, seen } = looked
    if (seen.state !== 'installed') {
      const state = ['not-installed', 'config-files'].includes(seen.state) ? 'not installed' : seen.state
      return {
        ok: true,
        parts: [{ level: 'warning', part: 'package', text: `${state}: ${this.#commandHint('install')}` }],
      }
    }
    const own = await remote.status()
    return own.ok ? { ok: true, version: seen.version, parts: [...this.#driftWarnings(seen), ...own.parts] } : own
  }

  #driftWarnings(seen: InstalledPackage): ComponentStatus[] {
    const settings = this.#desiredSettings(seen)
    const parts: ComponentStatus[] = []
    const warn = (part: string, text: string) => parts.push({ level: 'warning', part, text })
    if (packageDiff(seen).length > 0)
      warn('package', `differs from the version bundled with this watchdog: ${this.#commandHint('install')}`)
    if (settings === undefined)
      warn(
        'settings',
        'the node is not listed under `nodes`, so a power cycle will not wait for it to repair its network',
      )
    else if (settingsDiff(seen, settings).length > 0)
      warn('settings', `differ from the configuration: ${this.#commandHint('configure')}`)
    if (!this.#configuredCluster()?.features.includes('journals'))
      warn('alerts', 'the watchdog cannot see this node’s alarms: set `journals: true` for its cluster')
    return parts
  }

  async #inspect(): Promise<Result<{ remote: RemotePackage; seen: InstalledPackage }, NodeFailure>> {
    const ssh = this.#configuredCluster()?.ssh
    if (ssh === undefined) {
      const sentence = `SSH is not configured for ${this.name}: add \`ssh: { keyFile: PATH }\` to its cluster under \`proxmox\`.`
      return { ok: false, code: 'not-configured', sentence }
    }
    const remote = new RemotePackage(ssh, this.name)
    const seen = await remote.look()
    return seen.ok ? { ok: true, remote, seen } : seen
  }

  #configuredCluster() {
    const host = this.#configuration.hosts.find(({ name }) => name === this.name)
    return configuredClusters(this.#configuration).find(({ settings }) => settings.cluster === host?.cluster)
  }

  #desiredSettings({ client }: InstalledPackage): string | undefined {
    const { nodes } = this.#configuration
    return nodes?.hosts.includes(this.name)
      ? renderSettingsFile(this.#configuration, nodes, this.name, client)
      : undefined
  }

  #commandHint(verb: PackageCommand): string {
    return `run \`proxmox-watchdog nodes ${verb} ${this.name}\``
  }
}

function packageDiff({ state, version, sums }: InstalledPackage): string[] {
  const wanted = packageChecksums()
  const files = [
    ...[...sums.keys()].filter((path) => !wanted.has(path)).map((path) => `- ${path}`),
    ...[...wanted]
      .filter(([path, sum]) => sums.get(path) !== sum)
      .map(([path]) => `${sums.has(path) ? '~' : '+'} ${path}`),
  ]
  // Development builds append `+` and the commit hash to the version, so that suffix is ignored.
  if (state === 'installed' && version?.split('+')[0] === VERSION && files.length === 0) return []
  return [`  package ${PACKAGE} ${sums.size === 0 ? '' : `${version} -> `}${VERSION}`, ...files]
}

function removalDiff(seen: InstalledPackage): string[] {
  if (seen.state === 'not-installed') return []
  return [
    `  package ${PACKAGE} ${seen.version}, with its counters, metrics, netconsole setup and pinned interface names`,
    ...[...seen.sums.keys()].map((path) => `- ${path}`),
    ...settingsDiff(seen, ''),
  ]
}

/** Returns the changed settings without comments, sorted so that the old and new value of each setting are adjacent. */
function settingsDiff(seen: InstalledPackage, wanted: string): string[] {
  const linesOf = (text: string) => text.split('\n').filter((line) => !/^\s*(?:#|$)/.test(line))
  const [before, after] = [linesOf(seen.settings.toString()), linesOf(wanted)]
  const keyOf = (line: string) => line.slice(2).split('=', 1).join()
  const lines = [
    ...before.filter((line) => !after.includes(line)).map((line) => `- ${line}`),
    ...after.filter((line) => !before.includes(line)).map((line) => `+ ${line}`),
  ].sort((one, other) => keyOf(one).localeCompare(keyOf(other), 'en'))
  return lines.length === 0 ? [] : [`  ${SETTINGS_FILE}`, ...lines]
}
