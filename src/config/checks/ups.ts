import type { ParsedFile } from '../schema/configuration.ts'
import { type ConfigFinding, describeUnknownName } from './finding.ts'

/** Checks the `ups` section for unknown names, hosts listed in two stages, and stages that are out of order. */
export function upsFindings(parsed: ParsedFile): ConfigFinding[] {
  const { ups, hosts } = parsed
  const units = ups.units.map(({ name }) => name)
  const fed = ups.hosts.map(({ host }) => host)
  const known = hosts.map(({ name }) => name)
  return [
    ...findDuplicates(units, 'units', 'name', (name) => `there are two UPSes named ${name}`),
    ...findDuplicates(fed, 'hosts', 'host', (name) => `${name} is listed twice`),
    ...ups.hosts.flatMap(({ host, units: own }, index) => [
      ...checkKnownName(host, known, 'host', ['ups', 'hosts', index, 'host']),
      ...own.flatMap((unit, at) => checkKnownName(unit, units, 'UPS', ['ups', 'hosts', index, 'units', at])),
    ]),
    ...ups.primary.flatMap((host, index) => checkKnownName(host, fed, 'UPS-powered host', ['ups', 'primary', index])),
    ...stageFindings(parsed, fed),
  ]
}

function stageFindings({ ups }: ParsedFile, fed: readonly string[]): ConfigFinding[] {
  const findings: ConfigFinding[] = []
  const seen = new Map<string, string>()
  const key = ups.phases === undefined ? 'stages' : 'phases'
  let lastMs = 0
  for (const [index, { name, hosts, afterMs }] of (ups[key] ?? []).entries()) {
    for (const [at, host] of hosts.entries()) {
      const path = ['ups', key, index, 'hosts', at]
      findings.push(...checkKnownName(host, fed, 'UPS-powered host', path))
      const first = seen.get(host)
      if (first !== undefined)
        findings.push({ path, message: `${host} is already in shutdown stage ${first}`, value: host })
      else seen.set(host, name)
    }
    if (afterMs === undefined) continue
    const path = ['ups', key, index, 'after']
    if (afterMs < lastMs)
      findings.push({ path, message: `shutdown stage ${name} would start before the previous stage` })
    lastMs = afterMs
  }
  return findings
}

/** The section that defines each kind of name. */
const SECTION_BY_NAME_KIND = { host: 'hosts', UPS: 'ups.units', 'UPS-powered host': 'ups.hosts' } as const

function checkKnownName(
  name: string,
  known: readonly string[],
  what: keyof typeof SECTION_BY_NAME_KIND,
  path: ConfigFinding['path'],
): ConfigFinding[] {
  return known.includes(name) ? [] : [{ path, ...describeUnknownName(what, name, known, SECTION_BY_NAME_KIND[what]) }]
}

function findDuplicates(
  names: readonly string[],
  list: string,
  field: string,
  say: (name: string) => string,
): ConfigFinding[] {
  return names.flatMap((name, index): ConfigFinding[] => {
    const first = names.indexOf(name)
    if (first === index) return []
    const place = (at: number) => ['ups', list, at, field]
    return [{ path: place(index), first: place(first), message: say(name), value: name }]
  })
}
