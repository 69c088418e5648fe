import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import { convertRecording } from '../core/migration/files.ts'
import type { DecisionKind } from '../core/support/recorded-decision.ts'

export type RecordingKind = DecisionKind | 'message'

export type Recording = {
  readonly name: string
  readonly number: number
  readonly wallMs: number
  readonly kind: RecordingKind
}

/** The limits apply to each kind of recording. The oldest are deleted first. */
export const MAX_RECORDINGS = 200
export const MAX_RECORDED_BYTES = 8 * 1024 * 1024

const RECORDING_VERSION = 2
const FILE_NAME = /^(\d+)-(-?\d+)-(shutdown|action|start|refusal|message)\.jsonl\.gz$/
/** This much JSON takes about a millisecond to write or to parse. Timers and sockets get a turn after each slice. */
const SLICE_CHARACTERS = 64 * 1024
/** A list or record with more entries is split into one line for each. */
const MAX_ENTRIES_PER_LINE = 32
const ALWAYS_SPLIT_DEPTH = 3

type Line = readonly [path: readonly string[], value: unknown]

/**
 * The recent decisions and messages, for support files. Each is a compressed file of JSON lines, outside the database,
 * so that writing it never takes part in a commit. The methods reject if the disk fails.
 */
export class RecordingFolder {
  readonly #directory: string
  readonly #sizes = new Map<string, number>()

  constructor(stateDirectory: string) {
    this.#directory = join(stateDirectory, 'recordings')
  }

  /** Lists the recordings, newest first. They are ordered by number, because the clock may have been set back. */
  async list(): Promise<Recording[]> {
    const names = await readdir(this.#directory).catch((error: NodeJS.ErrnoException) =>
      error.code === 'ENOENT' ? [] : Promise.reject(error),
    )
    return names
      .flatMap((name) => {
        const [, number, wallMs, kind] = FILE_NAME.exec(name) ?? []
        if (kind === undefined) return []
        return { name, number: Number(number), wallMs: Number(wallMs), kind: kind as RecordingKind }
      })
      .sort((a, b) => b.number - a.number)
  }

  /** Writes a recording. Calls must not overlap. */
  async add(kind: RecordingKind, wallMs: number, value: object): Promise<void> {
    const bytes = await compressLines({ version: RECORDING_VERSION, ...value })
    if (bytes.length > MAX_RECORDED_BYTES) throw new RangeError('the recording is too large')
    await mkdir(this.#directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error
    })
    const recordings = await this.list()
    await this.#makeRoom(
      recordings.filter((recording) => recording.kind === kind),
      bytes.length,
    )
    const name = `${(recordings[0]?.number ?? 0) + 1}-${Math.round(wallMs)}-${kind}.jsonl.gz`
    const partial = join(this.#directory, 'partial')
    try {
      await writeFile(partial, bytes, { mode: 0o600 })
      await rename(partial, join(this.#directory, name))
    } finally {
      await rm(partial, { force: true })
    }
  }

  async read({ name }: Recording): Promise<unknown> {
    const bytes = await promisify(gunzip)(await readFile(join(this.#directory, name)))
    const root: Record<string, unknown> = {}
    for (let start = 0; start < bytes.length; await setImmediate()) {
      const end = bytes.indexOf('\n', start + SLICE_CHARACTERS) + 1 || bytes.length
      for (const line of bytes.toString('utf8', start, end).trimEnd().split('\n')) insertLine(root, JSON.parse(line))
      start = end
    }
    const { version: _, ...value } = convertRecording(root) as Record<string, unknown>
    return value
  }

  async #makeRoom(newestFirst: readonly Recording[], neededBytes: number): Promise<void> {
    let totalBytes = neededBytes
    for (const [index, { name }] of newestFirst.entries()) {
      const file = join(this.#directory, name)
      const size = this.#sizes.get(name) ?? (await stat(file)).size
      this.#sizes.set(name, size)
      totalBytes += size
      if (index + 1 < MAX_RECORDINGS && totalBytes <= MAX_RECORDED_BYTES) continue
      await rm(file, { force: true })
      this.#sizes.delete(name)
    }
  }
}

/** Compresses each slice by itself. Concatenated gzip members are a valid gzip file. */
async function compressLines(value: object): Promise<Buffer> {
  const members: Buffer[] = []
  let slice = ''
  for (const line of splitIntoLines(value, [])) {
    slice += `${JSON.stringify(line)}\n`
    if (slice.length < SLICE_CHARACTERS) continue
    members.push(await promisify(gzip)(slice))
    slice = ''
  }
  return Buffer.concat([...members, await promisify(gzip)(slice)])
}

function* splitIntoLines(container: object, parent: readonly string[]): Generator<Line> {
  for (const [key, value] of Object.entries(container)) {
    if (value === undefined) continue
    const path = [...parent, key]
    const isContainer = typeof value === 'object' && value !== null
    if (isContainer && (path.length < ALWAYS_SPLIT_DEPTH || Object.keys(value).length > MAX_ENTRIES_PER_LINE)) {
      yield [path, Array.isArray(value) ? [] : {}]
      yield* splitIntoLines(value, path)
    } else yield [path, value]
  }
}

function insertLine(root: Record<string, unknown>, [path, value]: Line): void {
  if (path.includes('__proto__')) return
  let parent = root
  for (const key of path.slice(0, -1)) parent = parent[key] as Record<string, unknown>
  parent[path.at(-1) as string] = value
}
