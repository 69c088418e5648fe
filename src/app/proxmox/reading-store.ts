import type { AlertStore } from '../../ports/alert-store.ts'
import type { ReadingStore } from '../../ports/check-source.ts'

/** Creates a persistent store for the readings of a cluster. A reading is written only when it has changed. */
export function createReadingStore(store: Pick<AlertStore, 'transact'>, cluster: string): ReadingStore {
  const lastWrittenJson = new Map<string, string>()
  return {
    load(key) {
      const result = store.transact((rows) => rows.listRecords('reading'))
      return result.ok ? result.value.find(([storedKey]) => storedKey === `${cluster}/${key}`)?.[1] : undefined
    },
    save(key, value, essentials = value) {
      if (value === undefined) {
        lastWrittenJson.delete(key)
        store.transact((rows) => rows.deleteRecord('reading', `${cluster}/${key}`))
        return
      }
      const json = JSON.stringify(essentials)
      if (lastWrittenJson.get(key) === json) return
      if (store.transact((rows) => rows.putRecord('reading', `${cluster}/${key}`, value)).ok)
        lastWrittenJson.set(key, json)
    },
  }
}
