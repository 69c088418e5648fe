import type { ParsedFile } from '../schema/configuration.ts'
import { type ConfigFinding, describeUnknownName } from './finding.ts'

/** Checks the `ups` section for unknown names, hosts listed in two stages, and stages that are out of order. */
export function checkUpsSection(parsed: ParsedFile): ConfigFinding[] {
  const { ups, hosts } = parsed
  const units = ups.units.map(({ name }) => name)
  const poweredHosts = ups.hosts.map(({ host }) => host)
  const knownNames = hosts.map(({ name }) => name)
  return [
    ...findDuplicates(units, 'units', 'name', (name) => `there are two UPSes named ${name}`),
    ...findDuplicates(poweredHosts, 'hosts', 'host', (name) => `${name} is listed twice`),
    ...ups.hosts.flatMap(({ host, units: hostUnits }, index) => [
      ...checkKnownName(host, knownNames, 'host', ['ups', 'hosts', index, 'host']),
      ...hostUnits.flatMap((unit, position) =>
        checkKnownName(unit, units, 'UPS', ['ups', 'hosts', index, 'units', position]),
      ),
    ]),
    ...ups.primary.flatMap((host, index) =>
      checkKnownName(host, poweredHosts, 'UPS-powered host', ['ups', 'primary', index]),
    ),
    ...checkUpsStages(parsed, poweredHosts),
  ]
}

function checkUpsStages({ ups }: ParsedFile, poweredHosts: readonly string[]): ConfigFinding[] {
  const findings: ConfigFinding[] = []
  const seen = new Map<string, string>()
  let lastMs = 0
  for (const [index, { name, hosts, afterMs }] of (ups.stages ?? []).entries()) {
    for (const [position, host] of hosts.entries()) {
      const path = ['ups', 'stages', index, 'hosts', position]
      findings.push(...checkKnownName(host, poweredHosts, 'UPS-powered host', path))
      const first = seen.get(host)
      if (first !== undefined)
        findings.push({ path, message: `${host} is already in shutdown stage ${first}`, value: host })
      else seen.set(host, name)
    }
    if (afterMs === undefined) continue
    const path = ['ups', 'stages', index, 'after']
    if (afterMs < lastMs)
      findings.push({ path, message: `shutdown stage ${name} would start before the previous stage` })
    lastMs = afterMs
  }
  return findings
}

/** The configuration section that defines each kind of name. For example, UPS names are defined in `ups.units`. */
const CONFIG_PATH_BY_KIND = { host: 'hosts', UPS: 'ups.units', 'UPS-powered host': 'ups.hosts' } as const

function checkKnownName(
  name: string,
  knownNames: readonly string[],
  kind: keyof typeof CONFIG_PATH_BY_KIND,
  path: ConfigFinding['path'],
): ConfigFinding[] {
  return knownNames.includes(name)
    ? []
    : [{ path, ...describeUnknownName(kind, name, knownNames, CONFIG_PATH_BY_KIND[kind]) }]
}

function findDuplicates(
  names: readonly string[],
  list: string,
  field: string,
  formatMessage: (name: string) => string,
): ConfigFinding[] {
  return names.flatMap((name, index): ConfigFinding[] => {
    const first = names.indexOf(name)
    if (first === index) return []
    const pathAt = (position: number) => ['ups', list, position, field]
    return [{ path: pathAt(index), conflictingPath: pathAt(first), message: formatMessage(name), value: name }]
  })
}
