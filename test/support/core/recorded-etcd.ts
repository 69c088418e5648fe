import { readFileSync } from 'node:fs'

type RecordedKey = { readonly key: string; readonly value: string; readonly hasLease: boolean }

const PREFIX = '/proxmox-watchdog/'

/** The keys that a release has written to etcd, relative to the prefix. Those with a lease end with their instance. */
export type RecordedEtcd = { readonly lasting: Map<string, string>; readonly leased: Map<string, string> }

/** Reads a file under test/fixtures/state. That of 0.1.0 has only the keys without a lease, with parsed values. */
export function readRecordedEtcd(file: string): RecordedEtcd {
  const recorded = JSON.parse(readFileSync(new URL(`../../fixtures/state/${file}`, import.meta.url), 'utf8'))
  const keys: RecordedKey[] = Array.isArray(recorded)
    ? recorded
    : Object.entries(recorded).map(([key, row]) => ({ key: PREFIX + key, value: JSON.stringify(row), hasLease: false }))
  const select = (isLeased: boolean) =>
    new Map(
      keys.filter(({ hasLease }) => hasLease === isLeased).map(({ key, value }) => [key.slice(PREFIX.length), value]),
    )
  return { lasting: select(false), leased: select(true) }
}

/**
 * Returns more rows than two transactions can hold, in format 1. Their hosts are not configured, so the rows are kept
 * only for the doubt about their mapping.
 */
export function buildManyOldRows(): [string, string][] {
  return Array.from({ length: 250 }, (_, index) => [
    `rows/hosts/h${index}`,
    JSON.stringify({ host: `h${index}`, cycleTimes: [], mappingDoubt: 'It did not come back.' }),
  ])
}
