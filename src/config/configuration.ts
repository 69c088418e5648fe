import { dirname, resolve as resolvePath } from 'node:path'
import { isRecord } from '../core/json.ts'
import type { LivenessLevel } from '../core/state/features/evidence.ts'
import type { DeviceRef } from '../core/state/features/power.ts'
import { MINUTE_MS } from '../core/time.ts'
import type { Variables } from '../core/variable-advice.ts'
import { resolveAlerting } from './alerting.ts'
import { checkHeartbeatCredentials } from './checks/deadman.ts'
import type { ConfigFinding } from './checks/finding.ts'
import { checkUpsSection } from './checks/ups.ts'
import { resolveNodesSection, validateNodesSection } from './nodes.ts'
import { type Path, valueAt } from './path.ts'
import { resolveCluster } from './proxmox.ts'
import type { Registries } from './registry.ts'
import { checkReportSection } from './report.ts'
import type { ParsedFile } from './schema/configuration.ts'
import { findDuplicateNodes, hostSchema } from './schema/hosts.ts'
import type { ParsedDevice } from './schema/power-devices.ts'
import type { ProbeEntry } from './schema/probes.ts'
import { auditUpdateSettings, resolveUpdates } from './updates.ts'
import { resolveUps } from './ups.ts'
import { formatDuration } from './values.ts'

/** The cluster name given to the hosts listed under `deadman.probe`. */
const EXTERNAL_TARGETS_CLUSTER = 'outside'

export type ResolvedConfiguration = {
  readonly configuration: Configuration
  readonly findings: readonly ConfigFinding[]
}

/**
 * Builds the final configuration from the validated file. It computes probe names, primary and fallback outlets, and
 * defaults that depend on other settings. It also reports errors in the result, such as duplicate probes or an interval
 * shorter than a probe's timeout.
 */
export function resolveConfiguration(
  parsed: ParsedFile,
  data: unknown,
  registries: Registries,
  file?: string,
  variables?: Variables,
): ResolvedConfiguration {
  const targets: ProbedTarget[] = []
  // Caches the probes that are given by name alone, such as `icmp`. They are the same for every host.
  const probeCache = new Map<ProbeEntry, ProbeConfiguration>()
  const resolveProbes: ProbeResolver = (entries, path) => {
    const probes = entries.map((entry) => {
      const probe = probeCache.get(entry) ?? toProbeConfiguration(entry, registries)
      if (typeof entry === 'string') probeCache.set(entry, probe)
      return probe
    })
    targets.push({ probes, path: [...path, 'probes'] })
    return probes
  }
  const configuration = buildConfiguration(parsed, data, registries, resolveProbes, file, variables)
  const isIntervalSet = valueAt(data, ['rounds', 'interval']) !== undefined
  const findings = [
    ...targets.flatMap(findDuplicateProbes),
    ...validateNodesSection(parsed),
    ...findDuplicateNodes(parsed.hosts),
    ...checkUpsSection(parsed),
    ...checkHeartbeatCredentials(parsed),
    ...auditUpdateSettings(parsed),
    ...checkReportSection(parsed.report, configuration.alerting.channels),
    ...checkRoundInterval(parsed.rounds.intervalMs, findSlowestProbe(targets, registries), isIntervalSet),
  ]
  return { configuration, findings }
}

type ProbeResolver = (entries: readonly ProbeEntry[], path: Path) => readonly ProbeConfiguration[]

/** Builds the `Configuration` from the parsed file. Sections that need no further processing are copied unchanged. */
export function buildConfiguration(
  parsed: ParsedFile,
  data: unknown,
  registries: Registries,
  resolveProbes: ProbeResolver,
  file?: string,
  variables?: Variables,
) {
  const { channels, alerts, hooks, relay, heartbeats, deadman, guests, ...sections } = parsed
  const { rounds, recovery, http } = sections
  const toAbsolute = (path: string) => resolvePath(file === undefined ? '.' : dirname(file), path)
  const tls = http.tls && {
    certificateFile: toAbsolute(http.tls.certificateFile),
    keyFile: toAbsolute(http.tls.keyFile),
  }
  return {
    ...sections,
    /** The configuration file, or undefined if the configuration came from the environment alone. */
    file,
    /** The environment variables that replace or override the file. */
    ...(variables && { variables }),
    /** The absolute path of the state directory. */
    stateDirectory: toAbsolute(parsed.stateDirectory),
    http: tls === undefined ? http : { ...http, tls },
    images: parsed.images && { ...parsed.images, paths: parsed.images.paths.map(toAbsolute) as readonly string[] },
    pair: parsed.pair && withAbsoluteTlsPaths(parsed.pair, toAbsolute),
    recovery: {
      ...recovery,
      bootGraceMs: recovery.bootGraceMs ?? getDefaultBootGraceMs(recovery.offHoldMs),
      startupGraceMs: recovery.startupGraceMs ?? rounds.intervalMs * rounds.failureThreshold,
    },
    references: parsed.references.map(({ probes, ...reference }, index) => {
      return { ...reference, channels: resolveProbes(probes, ['references', index]) } as const
    }),
    powerDevices: parsed.powerDevices.map((device) => toDeviceConfiguration(device, registries)),
    alerting: resolveAlerting(parsed),
    proxmox: parsed.proxmox.map((cluster) => resolveCluster(cluster, guests)),
    /** The repairs of guests that the owner has turned neither on nor off. */
    undecidedRepairs: (['restart', 'recover'] as const).filter((key) => valueAt(data, ['guests', key]) === undefined),
    ups: resolveUps(parsed),
    updates: resolveUpdates(parsed),
    ...resolveNodesSection(parsed),
    hosts: [
      ...parsed.hosts.map((host, index) =>
        toHostConfiguration(host, recovery, resolveProbes(host.probes, ['hosts', index])),
      ),
      ...buildExternalProbeHosts(deadman, registries).map((host, index) => {
        return toHostConfiguration(host, recovery, resolveProbes(host.probes, ['deadman', 'probe', index]))
      }),
    ],
  } as const
}

function withAbsoluteTlsPaths(
  pair: NonNullable<ParsedFile['pair']>,
  toAbsolute: (path: string) => string,
): typeof pair {
  if (pair.tls === undefined) return pair
  return { ...pair, tls: Object.fromEntries(Object.entries(pair.tls).map(([key, path]) => [key, toAbsolute(path)])) }
}

/** A short off time says nothing about how long a host needs to boot. */
function getDefaultBootGraceMs(offHoldMs: number): number {
  return Math.max(offHoldMs, 10 * MINUTE_MS)
}

function toHostConfiguration(
  host: ParsedFile['hosts'][number],
  recovery: ParsedFile['recovery'],
  resolvedProbes: readonly ProbeConfiguration[],
) {
  const { probes, power, fallback, offHoldMs = recovery.offHoldMs, bootGraceMs, onWedged, ...rest } = host
  const levels = [power, fallback].filter((level) => level.length > 0).map((level) => level.map(toDeviceRef))
  return {
    /** The host's probes. The field is called `channels` to match the core's `HostPolicy` type. */
    channels: resolvedProbes,
    /**
     * The host's primary outlets, followed by its fallback outlets. The list is empty if the host is only monitored.
     */
    levels: levels as readonly (readonly DeviceRef[])[],
    offHoldMs,
    bootGraceMs: bootGraceMs ?? recovery.bootGraceMs ?? getDefaultBootGraceMs(offHoldMs),
    onWedged: onWedged ?? recovery.onWedged,
    ...rest,
  } as const
}

/** Turns the addresses under `deadman.probe` into hosts with default settings, in a cluster of their own. */
function buildExternalProbeHosts({ probe }: ParsedFile['deadman'], { probes }: Registries) {
  if (probe.length === 0) return []
  const schema = hostSchema(probes)
  return probe.map((entry) => ({
    ...schema.parse({ name: entry.name, address: entry.address, cluster: EXTERNAL_TARGETS_CLUSTER }),
    ...entry,
  }))
}

type ProbedTarget = { readonly probes: readonly ProbeConfiguration[]; readonly path: Path }

const toDeviceRef = (ref: { device: string; outlet?: string | undefined }): DeviceRef => {
  return { device: ref.device, outlet: ref.outlet ?? '' }
}

function toProbeConfiguration(entry: ProbeEntry, { probes }: Registries): ProbeConfiguration {
  const kind = typeof entry === 'string' ? entry : (Object.keys(entry)[0] as string)
  const declaration = probes[kind] as Registries['probes'][string]
  const settings = typeof entry === 'string' ? declaration.schema.parse({}) : entry[kind]
  const port = isRecord(settings) && typeof settings.port === 'number' ? `:${settings.port}` : ''
  return { name: `${kind}${port}`, kind, settings, proves: declaration.getLivenessLevel(settings) }
}

function findDuplicateProbes({ probes, path }: ProbedTarget): ConfigFinding[] {
  return probes.flatMap((probe, index) => {
    const first = probes.findIndex(({ name }) => name === probe.name)
    if (first === index) return []
    return [
      { path: [...path, index], conflictingPath: [...path, first], message: `the probe ${probe.name} is listed twice` },
    ]
  })
}

type SlowestProbe = { readonly ms: number; readonly name: string; readonly path: Path }

/**
 * Returns the slowest probe. All probes run concurrently, so the slowest one determines how long a round of probes
 * takes.
 */
function findSlowestProbe(targets: readonly ProbedTarget[], { probes }: Registries): SlowestProbe | undefined {
  let slowest: SlowestProbe | undefined
  for (const { probes: targetProbes, path } of targets) {
    for (const [index, { kind, settings, name }] of targetProbes.entries()) {
      const ms = (probes[kind] as Registries['probes'][string]).maxDurationMs(settings)
      if (slowest === undefined || ms > slowest.ms) slowest = { ms, name, path: [...path, index] }
    }
  }
  return slowest
}

function checkRoundInterval(
  intervalMs: number,
  slowest: SlowestProbe | undefined,
  isIntervalSet: boolean,
): ConfigFinding[] {
  if (slowest === undefined || slowest.ms < intervalMs) return []
  const duration = formatDuration(slowest.ms)
  if (!isIntervalSet) {
    const message = `the probe ${slowest.name} may take ${duration}, but it must finish within \`rounds.interval\`, which is ${formatDuration(intervalMs)} by default`
    return [{ path: slowest.path, message }]
  }
  const message = `the interval must be longer than the slowest probe, but ${slowest.name} may take ${duration}`
  return [{ path: ['rounds', 'interval'], conflictingPath: slowest.path, message, value: formatDuration(intervalMs) }]
}

function toDeviceConfiguration(parsed: unknown, { drivers }: Registries) {
  const { name, driver, outlets, ...settings } = parsed as ParsedDevice
  const declaration = drivers[driver] as Registries['drivers'][string]
  return {
    name,
    driver,
    /**
     * The value that identifies the physical device, usually its address. It is empty if the driver has no such
     * setting.
     */
    endpoint: declaration.endpoint(settings),
    /** The settings as parsed by the driver's schema. They are opaque to all other code. */
    settings: settings as unknown,
    slowestCommandMs: declaration.slowestCommandMs(settings),
    secretInClear: declaration.secretInClear?.(settings),
    /** The outlets that are listed in the file. `toPolicy` adds any unlisted outlets that hosts are mapped to. */
    outlets,
  } as const
}

/**
 * A validated configuration in internal units, such as milliseconds. Its fields are declared in `schema/`, except for
 * the derived fields that this file adds. Secrets are stored as references (`Secret`), never as values.
 */
export type Configuration = ReturnType<typeof buildConfiguration>

export type HostConfiguration = Configuration['hosts'][number]

export type PowerDeviceConfiguration = Configuration['powerDevices'][number]

/** One probe of one host. `settings` is parsed by the probe's own schema and is opaque to all other code. */
export type ProbeConfiguration = {
  /** The probe kind, followed by the port if there is one, such as `https:8006`. It is unique within the host. */
  readonly name: string
  readonly kind: string
  readonly settings: unknown
  readonly proves: LivenessLevel
}
