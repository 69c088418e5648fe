import type { HostDay, HostDayStore } from '../ports/host-archive.ts'
import type { Writer } from './writer.ts'

export class SqliteHostDayStore implements HostDayStore {
  readonly #writer: Writer

  constructor(writer: Writer) {
    this.#writer = writer
  }

  days(host: string, fromDay: number): readonly HostDay[] {
    try {
      return this.#writer.database
        .prepare('select * from host_day where host = ? and day >= ? order by day')
        .all(host, fromDay)
        .map((row) => ({
          host,
          day: Number(row.day),
          upMs: Number(row.up_ms),
          downMs: Number(row.down_ms),
          plannedMs: Number(row.planned_ms),
          lastSeenMs: Number(row.seen_ms),
          upSinceMs: row.up_since_ms === null ? undefined : Number(row.up_since_ms),
          samples: new Float32Array(Uint8Array.from(row.samples as Uint8Array).buffer),
        }))
    } catch {
      // Ignore the read error, because the availability history is used only for display. If the database is failing,
      // the next commit reports the failure.
      return []
    }
  }

  save(days: readonly HostDay[], keepFromDay: number): boolean {
    const { database } = this.#writer
    return this.#writer.write('Could not save the host availability history', () => {
      const put = database.prepare(
        'replace into host_day (host, day, up_ms, down_ms, planned_ms, seen_ms, up_since_ms, samples) values (?, ?, ?, ?, ?, ?, ?, ?)',
      )
      for (const { host, day, upMs, downMs, plannedMs, lastSeenMs, upSinceMs, samples } of days)
        put.run(host, day, upMs, downMs, plannedMs, lastSeenMs, upSinceMs ?? null, new Uint8Array(samples.buffer))
      database.prepare('delete from host_day where day < ?').run(keepFromDay)
    }).ok
  }
}
