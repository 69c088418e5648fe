import { isRecord, parseJson, parseJsonObject } from '../json.ts'
import { convertMatchers } from './alerts.ts'
import { convertRow } from './state.ts'

// Up to 0.10.0, etcd had format 1. Its rows are in another folder than those of format 2, and the format in the head
// record says which folder counts. A leader can therefore fill the new folder in many transactions, and switch to it in
// one. Until then, the old rows are complete and any version can take over.

/** The folder of the rows in format 1. Read it together with the others. */
export const OLD_ROWS_KEY_PREFIX = 'rows/'
const ROWS_KEY_PREFIX = 'state/'
const HEAD_KEY = 'live/head'
const MEMBERS_KEY_PREFIX = 'live/members/'

/** These collections had other names in etcd than in the database. */
const COLLECTION_BY_OLD_FOLDER: ReadonlyMap<string, string> = new Map([
  ['node-watchdog', 'disarms'],
  ['guest', 'guestRecords'],
])

type Entries = ReadonlyMap<string, string>
/** Returns the JSON of a row without the secrets that old releases stored. */
export type SecretRemover = (collection: string, json: string) => string

/** The writes and deletions by which a leader brings etcd into today's format. */
export type EtcdConversion = {
  /** The keys to write before the head names the new format. An undefined value deletes its key. */
  readonly writes: ReadonlyMap<string, string | undefined>
  /** The keys to delete afterwards. */
  readonly obsoleteKeys: readonly string[]
}

export type ConvertedEntries = {
  /** The entries in today's format. The head and the members still say in which format they were written. */
  readonly entries: Entries
  readonly conversion: EtcdConversion
}

/** Converts one consistent read of etcd, whichever release has written it. */
export function convertEtcdEntries(stored: Entries, removeSecrets: SecretRemover): ConvertedEntries {
  const isOldFormat = parseJsonObject(stored.get(HEAD_KEY) ?? '')?.format === 1
  const entries = new Map<string, string>()
  const writes = new Map<string, string | undefined>()
  const obsoleteKeys: string[] = []
  for (const [path, text] of stored) {
    if (path.startsWith(OLD_ROWS_KEY_PREFIX)) {
      obsoleteKeys.push(path)
      if (!isOldFormat) continue
      const [newPath, newText] = convertEntry(path, text, removeSecrets)
      entries.set(newPath, newText)
      writes.set(newPath, newText)
    } else if (isOldFormat && path.startsWith(ROWS_KEY_PREFIX)) {
      // An interrupted conversion has left this row, and an old leader may have changed or deleted its original since.
      writes.getOrInsert(path, undefined)
    } else {
      entries.set(path, path.startsWith(MEMBERS_KEY_PREFIX) ? convertMember(text) : text)
    }
  }
  return { entries, conversion: { writes, obsoleteKeys } }
}

/** A row that is not JSON keeps its text, so that its reader reports it. */
function convertEntry(oldPath: string, oldText: string, removeSecrets: SecretRemover): [path: string, text: string] {
  const [folder = '', ...key] = oldPath.slice(OLD_ROWS_KEY_PREFIX.length).split('/')
  const oldCollection = COLLECTION_BY_OLD_FOLDER.get(folder) ?? folder
  const text = removeSecrets(oldCollection, oldText)
  const oldValue = decodeTimes(parseJson(text))
  const { collection, value } =
    folder === 'silences'
      ? { collection: folder, value: convertSilence(oldValue) }
      : convertRow(oldCollection, oldValue)
  return [`${ROWS_KEY_PREFIX}${collection}/${key.join('/')}`, JSON.stringify(value, encodeTime) ?? text]
}

function convertSilence(silence: unknown): unknown {
  if (!isRecord(silence) || !Array.isArray(silence.matchers)) return silence
  const isReadable = silence.matchers.every((matcher) => typeof matcher === 'string')
  return isReadable ? { ...silence, ...convertMatchers(silence.matchers) } : silence
}

/** Members did not name their format, and those of early releases did not say where they run. */
function convertMember(text: string): string {
  const member = parseJsonObject(text)
  return member === undefined || member.format !== undefined
    ? text
    : JSON.stringify({ places: [], ...member, format: 1 })
}

/** The conversions of rows expect the times of the database, so the shared clock stands in for a machine's clocks. */
const SHARED_CLOCK_BOOT_ID = 'shared-clock'

function decodeTimes(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(decodeTimes)
  if (!isRecord(value)) return value
  const { $pairMs } = value
  if (typeof $pairMs === 'number') return { wallMs: $pairMs, bootId: SHARED_CLOCK_BOOT_ID, monoMs: $pairMs }
  return Object.fromEntries(Object.entries(value).map(([field, child]) => [field, decodeTimes(child)]))
}

function encodeTime(_field: string, value: unknown): unknown {
  return isRecord(value) && value.bootId === SHARED_CLOCK_BOOT_ID ? { $pairMs: value.monoMs } : value
}
