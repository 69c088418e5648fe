import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'

/** Returns the words of each line without its comment, or undefined if the file cannot be read. */
function readLines(file: string): readonly (readonly string[])[] | undefined {
  try {
    return readFileSync(file, 'utf8')
      .split('\n')
      .map((line) => splitWords(line.replace(/[#;].*/, '')))
  } catch {
    return undefined
  }
}

const splitWords = (text: string) => text.split(/\s+/).filter((word) => word !== '')

/** Returns `servers`, or the servers that systemd-resolved forwards to if its stub is the only one. */
export function replaceLocalStub(servers: readonly string[]): readonly string[] {
  const lines = servers.join() === '127.0.0.53' ? readLines('/run/systemd/resolve/resolv.conf') : undefined
  return lines?.flatMap(([key, address = '']) => (key === 'nameserver' ? address.replace(/%.*/, '') : [])) ?? servers
}

/** Reports whether /etc/hosts gives a name this address. */
export function isInHostsFile(name: string, address: string): boolean {
  const lines = readLines('/etc/hosts') ?? []
  return lines.some(
    ([first, ...names]) => first === address && names.some((other) => other.toLowerCase() === name.toLowerCase()),
  )
}

/** Returns the full names that the system resolver tries for a name, in its order. See resolv.conf(5). */
export function expandName(name: string, lines = readLines('/etc/resolv.conf') ?? []): readonly string[] {
  if (name.endsWith('.')) return [name]
  const { LOCALDOMAIN, RES_OPTIONS = '' } = process.env
  const listed = lines.findLast(([key]) => key === 'search' || key === 'domain')?.slice(1)
  const ownDomain = hostname().split('.').slice(1).join('.')
  const domains = LOCALDOMAIN === undefined ? (listed ?? [ownDomain]) : splitWords(LOCALDOMAIN)
  const options = [...lines.filter(([key]) => key === 'options').flat(), ...splitWords(RES_OPTIONS)]
  const minDots = Number(options.findLast((option) => option.startsWith('ndots:'))?.slice('ndots:'.length) ?? 1)
  const searched = domains.filter((domain) => domain !== '' && domain !== '.').map((domain) => `${name}.${domain}`)
  return name.split('.').length > minDots ? [name, ...searched] : [...searched, name]
}
