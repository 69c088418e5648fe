import { buildNodeDeb, NODE_PACKAGE_NAME, packageChecksums } from '../../clients/ssh/node-package/deb.ts'
import {
  type ComponentStatus,
  type InstalledPackage,
  NODE_SETTINGS_FILE,
  RemotePackage,
} from '../../clients/ssh/node-package/remote.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Failure, Result } from '../../core/result.ts'
import { VERSION } from '../../version.ts'
import { configuredClusters } from '../proxmox/configured-clusters.ts'
import { renderSettingsFile } from './settings-file.ts'

export type PackageCommand = 'install' | 'configure' | 'remove'

/** The failure of an operation on a node. `code` is set if SSH failed. */
export type NodeFailure = Failure<{ code?: string }>

export type PackageChange = {
  /**
   * The changes as diff lines, or an empty list if nothing changes. The first character of a line is `+` (added), `-`
   * (removed), `~` (replaced file) or a space (heading).
   */
  readonly diff: readonly string[]
  /** Applies the change and returns the output of the node. */
  readonly apply: () => Promise<Result<{ lines: readonly string[] }, NodeFailure>>
}

export type NodeStatus = { readonly version?: string; readonly parts: readonly ComponentStatus[] }

const SUPPORTED_PVE_VERSIONS = [7, 8, 9]

/** The settings that older versions of the package reject, each with the script that came with it. */
const SCRIPTS_BY_NEWER_SETTING = {
  CARD_RESET: 'network-cards.sh',
  SERVICE_RETRY: 'service-retry.sh',
  PANIC_REBOOT: 'panic.sh',
}

/** Compares the package installed on a node with what the configuration requires. */
export class ManagedNode {
  readonly name: string
  readonly #configuration: Configuration

  constructor(configuration: Configuration, name: string) {
    this.#configuration = configuration
    this.name = name
  }

  /** Computes the changes that the given command would make, without applying them. */
  async plan(command: PackageCommand): Promise<Result<PackageChange, NodeFailure>> {
    const inspection = await this.#inspect()
    if (!inspection.ok) return inspection
    const { remote, installed } = inspection
    if (command === 'remove') return { ok: true, diff: removalDiff(installed), apply: () => remote.remove() }
    const settings = this.#desiredSettings(installed)
    if (settings === undefined) return { ok: false, sentence: `${this.name} is not listed in \`nodes.hosts\`.` }
    if (command === 'configure' && installed.state !== 'installed') {
      return { ok: false, sentence: `The package is not installed on ${this.name}: ${this.#commandHint('install')}.` }
    }
    if (command === 'configure' && wouldReject(installed, settings)) {
      const sentence = `The package on ${this.name} is too old for the new settings: ${this.#commandHint('install')}.`
      return { ok: false, sentence }
    }
    if (!SUPPORTED_PVE_VERSIONS.includes(installed.pveMajorVersion ?? 0)) {
      const platformText =
        installed.pveMajorVersion === undefined
          ? 'is not a Proxmox VE node'
          : `runs Proxmox VE ${installed.pveMajorVersion}`
      return {
        ok: false,
        sentence: `${this.name} ${platformText}; the package supports versions 7 to 9. To skip this host, list only supported nodes in \`nodes.hosts\`.`,
      }
    }
    const files = command === 'install' ? packageDiff(installed) : []
    return {
      ok: true,
      diff: [...files, ...settingsDiff(installed, settings)],
      apply: () => remote.write(installed, settings, files.length > 0 ? buildNodeDeb(VERSION, new Date()) : undefined),
    }
  }

  async status(): Promise<Result<NodeStatus, NodeFailure>> {
    const inspection = await this.#inspect()
    if (!inspection.ok) return inspection
    const { remote, installed } = inspection
    if (installed.state !== 'installed') {
      const state = ['not-installed', 'config-files'].includes(installed.state) ? 'not installed' : installed.state
      return {
        ok: true,
        parts: [{ level: 'warning', part: 'package', text: `${state}: ${this.#commandHint('install')}` }],
      }
    }
    const remoteStatus = await remote.status()
    return remoteStatus.ok
      ? { ok: true, version: installed.version, parts: [...this.#driftWarnings(installed), ...remoteStatus.components] }
      : remoteStatus
  }

  #driftWarnings(installed: InstalledPackage): ComponentStatus[] {
    const settings = this.#desiredSettings(installed)
    const parts: ComponentStatus[] = []
    const warn = (part: string, text: string) => parts.push({ level: 'warning', part, text })
    if (packageDiff(installed).length > 0)
      warn('package', `differs from the version bundled with this watchdog: ${this.#commandHint('install')}`)
    if (settings === undefined)
      warn(
        'settings',
        'the node is not listed under `nodes`, so the watchdog will not wait for it to repair its network before power-cycling it',
      )
    else if (settingsDiff(installed, settings).length > 0)
      warn('settings', `differ from the configuration: ${this.#commandHint('configure')}`)
    if (!this.#configuredCluster()?.features.includes('journals'))
      warn('alerts', 'the watchdog cannot see this node’s alarms: set `journals: true` for its cluster')
    return parts
  }

  async #inspect(): Promise<Result<{ remote: RemotePackage; installed: InstalledPackage }, NodeFailure>> {
    const ssh = this.#configuredCluster()?.ssh
    if (ssh === undefined) {
      const sentence = `SSH is not configured for ${this.name}: run \`proxmox-watchdog setup ssh --ssh-for node-package\`.`
      return { ok: false, code: 'not-configured', sentence }
    }
    const remote = new RemotePackage(ssh, this.name)
    const installed = await remote.inspect()
    return installed.ok ? { ok: true, remote, installed } : installed
  }

  #configuredCluster() {
    const host = this.#configuration.hosts.find(({ name }) => name === this.name)
    return configuredClusters(this.#configuration).find(({ settings }) => settings.cluster === host?.cluster)
  }

  #desiredSettings({ clientAddress }: InstalledPackage): string | undefined {
    const { nodes } = this.#configuration
    return nodes?.hosts.includes(this.name)
      ? renderSettingsFile(this.#configuration, nodes, this.name, clientAddress)
      : undefined
  }

  #commandHint(command: PackageCommand): string {
    return `run \`proxmox-watchdog nodes ${command} ${this.name}\``
  }
}

/** Reports whether the installed package lacks one of the settings, which would stop all of its features. */
function wouldReject({ checksums }: InstalledPackage, settings: string): boolean {
  const has = (file: string) => checksums.has(`/usr/lib/${NODE_PACKAGE_NAME}/${file}`)
  return (
    has('defaults') &&
    Object.entries(SCRIPTS_BY_NEWER_SETTING).some(([name, script]) => settings.includes(`\n${name}=`) && !has(script))
  )
}

function packageDiff({ state, version, checksums }: InstalledPackage): string[] {
  const expectedSums = packageChecksums()
  const files = [
    ...[...checksums.keys()].filter((path) => !expectedSums.has(path)).map((path) => `- ${path}`),
    ...[...expectedSums]
      .filter(([path, sum]) => checksums.get(path) !== sum)
      .map(([path]) => `${checksums.has(path) ? '~' : '+'} ${path}`),
  ]
  // Development builds append `+` and the commit hash to the version, so that suffix is ignored.
  if (state === 'installed' && version?.split('+')[0] === VERSION && files.length === 0) return []
  return [`  package ${NODE_PACKAGE_NAME} ${checksums.size === 0 ? '' : `${version} -> `}${VERSION}`, ...files]
}

function removalDiff(installed: InstalledPackage): string[] {
  if (installed.state === 'not-installed') return []
  return [
    `  package ${NODE_PACKAGE_NAME} ${installed.version}, with its counters, metrics, netconsole setup and pinned interface names`,
    ...[...installed.checksums.keys()].map((path) => `- ${path}`),
    ...settingsDiff(installed, ''),
  ]
}

/**
 * Returns a diff of the node's settings file, ignoring comments. The lines are sorted by setting name, so that old and
 * new values are adjacent.
 */
function settingsDiff(installed: InstalledPackage, desiredSettings: string): string[] {
  const settingLines = (text: string) => text.split('\n').filter((line) => !/^\s*(?:#|$)/.test(line))
  const [before, after] = [settingLines(installed.settings.toString()), settingLines(desiredSettings)]
  const keyOf = (line: string) => line.slice(2).split('=', 1).join()
  const lines = [
    ...before.filter((line) => !after.includes(line)).map((line) => `- ${line}`),
    ...after.filter((line) => !before.includes(line)).map((line) => `+ ${line}`),
  ].sort((a, b) => keyOf(a).localeCompare(keyOf(b), 'en'))
  return lines.length === 0 ? [] : [`  ${NODE_SETTINGS_FILE}`, ...lines]
}
