import { describe, expect, test } from 'vitest'
import { importsOf } from './tidy/directions.ts'
import { ownFiles, places, text } from './tidy/files.ts'

const files = ownFiles()
if (files === undefined) console.warn('skipped: old shapes: this is no git checkout')

const sources = (files ?? []).filter((path) => /^src\/.*\.tsx?$/.test(path) && !path.endsWith('.test.ts'))
const isConverter = (path: string) => path.startsWith('src/core/migration/')
/** store/migration applies the converter to the tables, so it knows their old columns. */
const isMigration = (path: string) => isConverter(path) || path.startsWith('src/store/migration/')
const others = sources.filter((path) => !isMigration(path))

/** Old names and sentences that have no other use. Each must occur in the converter, so that none is misspelt. */
const OLD_WORDS = [
  ...["'claims'", "'intents'", 'hostsNow', 'devicesNow', 'roundNow', 'upsNow', "'rows/'", "'errand'"],
  ...['limitTold', 'sawSilence', 'personOffSince', 'toldLate', 'notesProofs', 'inheritedDebts'],
  ...['recordsProvenOutlets', 'isProof', 'isDns', 'isRingDeclined', 'ring-guests', 'ring-repeated', "'isGroup'"],
  ...['command [', 'came back by Alertmanager', 'do not answer\\.'],
]

describe.skipIf(files === undefined)('old shapes', () => {
  test.each(OLD_WORDS)('only the converter knows %s', (word) => {
    const pattern = new RegExp(`(?<!\\w)${RegExp.escape(word)}${/\w$/.test(word) ? '\\b' : ''}`)
    expect(places(sources.filter(isConverter), pattern)).not.toEqual([])
    expect(places(others, pattern)).toEqual([])
  })

  test('only a breadcrumb still calls an operation an intent', () => {
    const stores = others.filter((path) => /^src\/(?:core|engine|store|app)\//.test(path))
    expect(stores.filter((path) => /\bintent\b/.test(text(path)))).toEqual(['src/store/breadcrumbs.ts'])
  })

  test('no code that decides or stores makes allowances for an earlier release', () => {
    const allowance = /\b(?:[Vv]ersion 0\.\d|[Uu]p to 0\.\d|[Rr]eleased versions?\b|[Ee]arlier (?:release|version)s?\b)/
    const running = others.filter((path) => /^src\/(?:core|engine|store|app|api|http|ports)\//.test(path))
    expect(places(running, allowance)).toEqual([])
  })

  test('the converter has its own types, and imports none of today’s', () => {
    const imports = sources.filter(isConverter).flatMap((path) => {
      const outside = importsOf(text(path)).filter((from) => {
        const target = new URL(from, `file:///${path}`).pathname.slice(1)
        return !from.startsWith('.') || !(isConverter(target) || target === 'src/core/json.ts')
      })
      return outside.map((from) => `${path}: ${from}`)
    })
    expect(imports).toEqual([])
  })

  test('only the places where stored data comes in use the converter', () => {
    const users = others.filter((path) => importsOf(text(path)).some((from) => /\bmigration\//.test(from)))
    expect(users.filter((path) => !path.startsWith('src/store/'))).toEqual([
      'src/api/state-snapshot.ts',
      'src/api/support-file.ts',
      'src/app/migration.ts',
      'src/app/pair/pair-service.ts',
      'src/cli/stored-export.ts',
      'src/core/guests/applications/migrated.ts',
      'src/core/restart.ts',
      'src/engine/pair/deps.ts',
      'src/engine/pair/election.ts',
      'src/engine/pair/term.ts',
    ])
  })
})
