import { queryBackupServer } from '../../app/setup/backup-server-access.ts'
import { queryClusters } from '../../app/setup/cluster-discovery.ts'
import { formatDuration } from '../../config/values.ts'
import { ALL_CHECKS, CHECKS, collectDeclarations } from '../../core/checks/catalog.ts'
import type { Threshold } from '../../core/checks/frame/thresholds.ts'
import { asRows } from '../../core/lenient-parse.ts'
import { type SetupSession, setupFailure } from './session.ts'

const SELECTORS = ['cluster', 'guest', 'node', 'storage'] as const
const OVERRIDES = ['thresholds', 'overrides']

/** The selectors that choose the subject of a limit. They are empty if the limit applies to every subject. */
type Subject = Partial<Record<(typeof SELECTORS)[number] | 'name', unknown>>

/** Returns a subject as `--for` takes it, such as `node=pve1,storage=local`. */
const formatSubject = (subject: Subject) =>
  SELECTORS.flatMap((key) => (subject[key] === undefined ? [] : `${key}=${subject[key]}`)).join(',') || 'all'

/** Counts the limits that the owner has set, for everything or for one subject. */
export function countOwnLimits({ draft }: SetupSession): number {
  const keys = collectDeclarations(ALL_CHECKS, (check) => check.thresholds).map(({ key }) => key)
  const forAll = keys.filter((key) => draft.get(['thresholds', key]) !== undefined)
  const forOne = draft.entries(OVERRIDES).flatMap((entry) => keys.filter((key) => entry[key] !== undefined))
  return forAll.length + forOne.length
}

/** Changes one limit, for everything or for one subject. */
export async function setUpThresholds(session: SetupSession): Promise<void> {
  const { dialogue, draft } = session
  const thresholds = collectDeclarations(ALL_CHECKS, (check) => check.thresholds)
  const findOverride = (subject: string) =>
    draft.entries(OVERRIDES).findLastIndex((entry) => formatSubject(entry) === subject)
  const showLimit = ({ key, unit, default: value }: Threshold) =>
    draft.get(['thresholds', key]) ?? (unit === 'duration' ? formatDuration(value) : value)
  const limits = thresholds.map((limit) => ({
    value: limit.key,
    label: `${limit.key}: ${showLimit(limit)}`,
    hint: limit.description.split('. ')[0],
  }))
  const key = await dialogue.select('Which limit?', limits, { option: 'limit' })
  const threshold = thresholds.find((limit) => limit.key === key) as Threshold
  dialogue.print('plain', threshold.description)

  const overrides = draft.entries(OVERRIDES).filter((entry) => entry[key] !== undefined)
  const subjects = Map.groupBy(
    [{}, ...overrides, ...(await listSubjects(session, threshold))] as Subject[],
    formatSubject,
  )
  // `--for` may name a guest, and have its parts in any order.
  const normalize = (text: string) => {
    const named = [...subjects.values()].flat().filter(({ name }) => name && `guest=${name}` === text)
    return named.length === 1 ? formatSubject(named[0] ?? {}) : text.split(',').sort().join(',')
  }
  const choices = [...subjects].map(([value, entries]) => {
    const [name, own] = [entries.at(-1)?.name, draft.get([...OVERRIDES, findOverride(value), key])]
    return { value, label: `${value}${name ? ` (${name})` : ''}${own === undefined ? '' : `: ${own}`}` }
  })
  const subject = await dialogue.select('For what?', choices, { option: 'for', unattendedDefault: 'all', normalize })
  await session.attempt(async () => {
    const example = { percent: 'a percentage', count: 'a number', duration: 'a time such as 2h' }[threshold.unit]
    const input = await dialogue.text(`New limit (${example}, or default to remove yours)`, { option: 'value' })
    const number = (threshold.unit === 'percent' ? /^(\d+(?:\.\d+)?) ?%?$/ : /^(\d+(?:\.\d+)?)$/).exec(input)?.[1]
    const index = findOverride(subject)
    const path = subject === 'all' ? ['thresholds', key] : [...OVERRIDES, index, key]
    const value = threshold.unit === 'duration' ? input : Number(number)
    if (input === 'default') {
      if (subject === 'all') draft.remove(path)
      for (const [position, entry] of [...draft.entries(OVERRIDES).entries()].reverse()) {
        if (formatSubject(entry) !== subject) continue
        const hasOthers = thresholds.some((other) => other.key !== key && entry[other.key] !== undefined)
        draft.remove(hasOthers ? [...OVERRIDES, position, key] : [...OVERRIDES, position])
      }
    } else if (input === '' || Number.isNaN(value)) return setupFailure(`Enter ${example}, or default.`)
    else if (subject === 'all' || index >= 0) draft.set(path, value)
    else draft.append(OVERRIDES, { ...subjects.get(subject)?.[0], name: undefined, [key]: value })
    return { ok: true }
  })
}

/** Asks the clusters and Backup Servers what they have, so that a mistyped name cannot end as a limit for nothing. */
async function listSubjects(session: SetupSession, threshold: Threshold): Promise<Subject[]> {
  const configuration = session.configuration()
  const isForServers = CHECKS['backup-server'].some((check) => check.thresholds?.includes(threshold))
  const sources = await queryClusters(configuration, '/cluster/resources')
  const subjects: Subject[] = []
  for (const settings of isForServers ? configuration.pbs : []) {
    const reply = await queryBackupServer(settings, '/status/datastore-usage')
    const rows = reply.ok ? asRows(reply.value)?.map(({ store }) => ({ type: 'datastore', storage: store })) : undefined
    sources.push({ cluster: settings.name, rows })
  }
  const names = isForServers ? configuration.pbs.map(({ name }) => name) : sources.map(({ cluster }) => cluster)
  for (const { cluster, rows } of sources) {
    if (rows === undefined)
      session.dialogue.print('warning', `${cluster} is not responding, so its subjects are missing.`)
    const where = names.length > 1 && names.includes(cluster) ? { cluster } : {}
    subjects.push(where)
    for (const { type, node, storage, shared, vmid, name } of rows ?? []) {
      if (type === 'node') subjects.push({ ...where, node })
      if (type === 'qemu' || type === 'lxc') subjects.push({ ...where, guest: Number(vmid), name })
      if (type === (isForServers ? 'datastore' : 'storage')) subjects.push({ ...where, storage })
      if (type === 'storage' && !shared) subjects.push({ ...where, node, storage })
    }
  }
  return subjects
    .filter((subject) => SELECTORS.every((key) => key === 'cluster' || !subject[key] || threshold.scope.includes(key)))
    .sort((a, b) => formatSubject(a).localeCompare(formatSubject(b), 'en', { numeric: true }))
}
