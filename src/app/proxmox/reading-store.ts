import type { AlertStore } from '../../ports/alert-store.ts'
import type { ReadingStore } from '../../ports/check-source.ts'

/** Returns the stored readings of a cluster. A value is written only when it has changed. */
export function readingStoreOf(store: Pick<AlertStore, 'transact'>, cluster: string): ReadingStore {
  const written = new Map<string, string>()
  return {
    load(key) {
      const read = store.transact((rows) => rows.kept('reading'))
      return read.ok ? read.value.find(([each]) => each === `${cluster}/${key}`)?.[1] : undefined
    },
    save(key, value) {
      const json = JSON.stringify(value)
      if (written.get(key) === json) return
      if (store.transact((rows) => rows.keep('reading', `${cluster}/${key}`, value)).ok) written.set(key, json)
    },
  }
}
