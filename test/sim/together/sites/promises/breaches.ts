import { listDisagreements } from './agreement.ts'
import { listFalseWords } from './last-word.ts'
import type { Breach, GuestRecord, Reader } from './record.ts'
import { listNeedlessRings } from './rings.ts'
import { listSilences } from './silences.ts'

/** Judges promises 2 to 7, on each channel. Promise 1 is rule 9. The breaches are in the order of their times. */
export function listBreaches(record: GuestRecord): Breach[] {
  const channels = [...Map.groupBy(record.notes, ({ channel }) => channel).values()]
  const readers: Reader[] = record.guests.flatMap((guest) => channels.map((notes) => ({ record, guest, notes })))
  return [
    ...listNeedlessRings(record),
    ...readers.flatMap((reader) => [...listSilences(reader), ...listFalseWords(reader)]),
    ...listDisagreements(record),
  ].toSorted((a, b) => a.atMs - b.atMs)
}
