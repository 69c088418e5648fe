import { globSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { fanCheck, fansReading } from '../../../../test/support/core/checks/example.ts'
import {
  type CheckScenario,
  evaluateCheck,
  FailedRequest,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import { pve3Dead } from '../../../../test/support/core/cluster/fixtures.ts'
import { guest, NOW, storage } from '../../../../test/support/core/cluster/lab.ts'
import { buildOpenAlert } from '../../../../test/support/core/cluster/run-checks.ts'
import { formatWords } from '../../words.ts'
import { ALL_CHECKS, CHECK_ALERTS, collectDeclarations } from '../catalog.ts'
import { runningGuestsCheck } from '../guests/guest-down.ts'
import { storageSpace } from '../storage/storage-full.ts'
import type { BackupServerCheck, Check } from './check.ts'
import { NOT_APPLICABLE } from './reading.ts'

const ok = [{ name: 'cpu', state: 'ok' }]
/** Returns readings in which pve1 has the given value, and the other nodes are fine. */
const onPve1 = (value: unknown, ageS?: number): CheckScenario['readings'] => [
  [fansReading, 'pve1', value, ageS],
  [fansReading, 'pve2', ok],
  [fansReading, 'pve3', ok],
]

describe('readings', () => {
  const listed = { '/nodes/pve1/fans': [{ name: 'cpu' }] }

  it('a reading sends its follow-up requests in turn', () => {
    expect(runReadingWithResponses(fansReading, { ...listed, '/nodes/pve1/fans/cpu': 'ok' })).toEqual({
      asked: ['/nodes/pve1/fans', '/nodes/pve1/fans/cpu'],
      value: ok,
    })
  })

  it('a request that used to work and is now unsupported is an error', () => {
    expect(runReadingWithResponses(fansReading, {}, { previous: ok }).error).toBe('not-supported')
  })

  it.each([
    ['an unsupported first request', {}, { value: NOT_APPLICABLE }],
    [
      'an error that it recognizes',
      { '/nodes/pve1/fans': new FailedRequest('server-error', 'fanless') },
      { value: NOT_APPLICABLE },
    ],
    ['an unsupported follow-up request', listed, { error: 'not-supported' }],
    [
      'a hang, whatever its text',
      { '/nodes/pve1/fans': new FailedRequest('timeout', 'fanless') },
      { error: 'timeout' },
    ],
    ['an unexpected format', { '/nodes/pve1/fans': 'text' }, { error: 'malformed-answer' }],
  ])('a reading ends rightly after %s', (_, answers, expected) => {
    expect(runReadingWithResponses(fansReading, answers)).toMatchObject(expected)
  })

  it('a parser that throws fails only its own reading', () => {
    const read = () => {
      throw new TypeError('unexpected')
    }
    expect(runReadingWithResponses({ ...fansReading, read }, {}).error).toBe('malformed-answer')
  })
})

describe('the four outcomes', () => {
  const firing = [buildOpenAlert('PveFanStopped', 'home/pve1/cpu')]

  it('a finding fails its check and the row above it', () => {
    const { failing, result } = evaluateCheck(fanCheck, { readings: onPve1([{ name: 'cpu', state: 'odd' }]) })
    expect([failing, result.state]).toEqual([['PveFanStopped home/pve1/cpu'], 'failing'])
    expect(result.rows.map(({ state }) => state)).toEqual(['failing', 'ok', 'ok'])
  })

  it.each([ok, NOT_APPLICABLE])('an alert ends once its node is fine or the check does not apply', (value) => {
    const { resolved, result } = evaluateCheck(fanCheck, { readings: onPve1(value), open: firing })
    expect([resolved, result.state]).toEqual([['PveFanStopped home/pve1/cpu'], 'ok'])
  })

  it.each([
    ['its reading is old', onPve1(ok, 1_000)],
    ['its reading fails', onPve1(new FailedRequest('server-error'))],
    ['nothing has been read since a restart', []],
  ])('an alert stays, and is still shown, if %s', (_, readings) => {
    const { resolved, result } = evaluateCheck(fanCheck, { readings, open: firing })
    expect([resolved, result.state]).toEqual([[], 'failing'])
    expect(evaluateCheck(fanCheck, { readings }).result.state).toBe('unknown')
  })

  it('a check that applies to no node is silent', () => {
    const readings = ['pve1', 'pve2', 'pve3'].map((node) => [fansReading, node, NOT_APPLICABLE] as const)
    expect(evaluateCheck(fanCheck, { readings })).toMatchObject({ failing: [], result: { state: 'not-applicable' } })
  })
})

describe('blind spots', () => {
  const broken = new FailedRequest('server-error', 'pve1 returned status 500.')

  it('one alert says what is not watched on a node, and why', () => {
    const errors = { storage: { at: NOW, code: 'timeout', sentence: 'pve1 did not respond.' } } as const
    const cluster = { specs: { pve1: { view: { errors } } } }
    const { observations } = evaluateCheck(
      { ...fanCheck, sections: ['storage'] },
      { cluster, readings: onPve1(broken) },
    )
    expect(observations).toEqual([
      {
        ...{ name: 'PveUnwatched', subject: 'home/pve1', holds: true, facts: {} },
        sentence:
          'The watchdog cannot check the storage and the fans on pve1, so a failure there would go unnoticed. pve1 did not respond. pve1 returned status 500.',
      },
    ])
  })

  it.each<[string, CheckScenario]>([
    ['is offline', { cluster: { specs: pve3Dead } }],
    ['is in maintenance', { evidence: { nodesExpectedDown: ['pve3'] } }],
    [
      'is shut down in a power failure',
      { evidence: { powerFailure: { isClusterDisturbed: true, nodes: new Set(['pve2']), guests: new Set<string>() } } },
    ],
  ])('a node that %s is not reported as unwatched', (_, scene) => {
    expect(evaluateCheck(fanCheck, { readings: [[fansReading, 'pve3', broken]] }).failing).toEqual([
      'PveUnwatched home/pve3',
    ])
    expect(evaluateCheck(fanCheck, { ...scene, readings: [[fansReading, 'pve3', broken]] }).failing).toEqual([])
  })

  it('the alert about an unwatched node ends only when the node has been read', () => {
    const firing = [buildOpenAlert('PveUnwatched', 'home/pve1')]
    expect(evaluateCheck(fanCheck, { open: firing }).resolved).toEqual([])
    expect(evaluateCheck(fanCheck, { open: firing, readings: onPve1(ok) }).resolved).toEqual(['PveUnwatched home/pve1'])
  })

  const neverRead = Object.assign(new FailedRequest('server-error'), { isNeverRead: true })
  const rackReading = { ...fansReading, name: 'rack', scope: 'source' } as const
  const rackCheck: Check = { ...fanCheck, readings: [fansReading, rackReading] }
  const listResolved = (name: string, subject: string, fans: unknown, rack: unknown) => {
    const readings = [...(onPve1(fans) ?? []), [rackReading, '', rack] as const]
    return evaluateCheck(rackCheck, { open: [buildOpenAlert(name, subject)], readings }).resolved
  }

  it.each([
    ['has never worked', neverRead],
    ['is forbidden', new FailedRequest('forbidden')],
    ['hangs', new FailedRequest('timeout')],
  ])('a reading that %s keeps no alert about unwatched data of another subject open', (_, failure) => {
    for (const name of ['PveUnwatched', 'PveNeverReadable']) {
      expect(listResolved(name, 'home', failure, ok)).toEqual([`${name} home`])
      expect(listResolved(name, 'home/pve1', ok, failure)).toEqual([`${name} home/pve1`])
      expect(listResolved(name, 'home/removed', failure, ok)).toEqual([`${name} home/removed`])
    }
  })

  it('after a restart, the alert about an unwatched cluster lasts until every node has been asked', () => {
    const open = [buildOpenAlert('PveUnwatched', 'home')]
    expect(evaluateCheck(fanCheck, { open, readings: [[fansReading, 'pve1', neverRead]] }).resolved).toEqual([])
  })

  it('the alert about an unwatched node does not end because the node has gone offline', () => {
    const open = [buildOpenAlert('PveUnwatched', 'home/pve3')]
    const readings = [[fansReading, 'pve3', broken] as const]
    expect(evaluateCheck(fanCheck, { open, readings, cluster: { specs: pve3Dead } }).resolved).toEqual([])
  })

  it('the notice about data that was never readable outlasts a loss of the API', () => {
    expect(listResolved('PveNeverReadable', 'home/pve1', new FailedRequest('timeout'), ok)).toEqual([])
  })

  it.each([
    ['forbidden', ['PveUnwatched home/pve1']],
    ['malformed-answer', ['PveUnwatched home/pve1']],
    ['unauthorized', []],
  ] as const)('beside a section that fails as %s, the alerts that end are %j', (code, resolved) => {
    const cluster = { specs: { pve1: { view: { errors: { storage: { at: NOW, code, sentence: 'No.' } } } } } }
    const scenario = { cluster, readings: onPve1(ok), open: [buildOpenAlert('PveUnwatched', 'home/pve1')] }
    expect(evaluateCheck({ ...fanCheck, sections: ['storage'] }, scenario).resolved).toEqual(resolved)
  })

  it('the notice about a privilege ends although a reading has never worked, but not while one gets no reply', () => {
    expect(listResolved('PvePrivilegeMissing', 'home', neverRead, ok)).toEqual(['PvePrivilegeMissing home'])
    expect(listResolved('PvePrivilegeMissing', 'home', new FailedRequest('timeout'), ok)).toEqual([])
  })

  it('a missing privilege is one notice for all nodes, with the command that grants it', () => {
    const readings = ['pve1', 'pve2', 'pve3'].map(
      (node) => [fansReading, node, new FailedRequest('forbidden')] as const,
    )
    const { observations } = evaluateCheck(fanCheck, { readings, grantCommand: ([need]) => `Grant ${need?.anyOf}.` })
    expect(observations).toMatchObject([
      {
        name: 'PvePrivilegeMissing',
        subject: 'home',
        sentence: expect.stringMatching(/needs Sys.Audit on \/. Grant Sys.Audit.$/),
      },
    ])
  })

  it('a check that throws is reported, keeps its alerts, and does not stop the others', () => {
    const findProblems = () => {
      throw new TypeError('oops')
    }
    const check = { ...fanCheck, alerts: { PveFanStopped: { ...fanCheck.alerts.PveFanStopped!, findProblems } } }
    const { observations } = evaluateCheck(check, {
      readings: onPve1(ok),
      open: [buildOpenAlert('PveFanStopped', 'home/pve1/cpu')],
    })
    expect(observations).toMatchObject([{ name: 'PveUnwatched', sentence: expect.stringContaining('TypeError: oops') }])
  })

  it('a journal that cannot be followed is reported for the checks that need it', () => {
    const check: Check = { ...fanCheck, readings: [], journals: [{ name: 'fan', linePattern: /fan/, update: () => 1 }] }
    const failing = (code: 'timeout' | 'forbidden') =>
      evaluateCheck(check, { evidence: { journalErrors: { pve2: { code, sentence: 'No.' } } } }).failing
    expect([failing('timeout'), failing('forbidden')]).toEqual([
      ['PveUnwatched home/pve2'],
      ['PvePrivilegeMissing home'],
    ])
  })

  it('guests whose state an online node does not know are reported as unwatched', () => {
    const cluster = { guests: [guest(100, 'pve1', { status: 'unknown' })] }
    expect(evaluateCheck(runningGuestsCheck, { cluster }).failing).toEqual(['PveUnwatched home/pve1'])
  })

  it('a Backup Server that may be off is reported only if it responds with an error', () => {
    const reading = { ...fansReading, scope: 'source' } as const
    const check: BackupServerCheck = {
      name: 'x',
      title: 'X',
      area: 'backups',
      source: 'backup-server',
      readings: [reading],
      alerts: {},
    }
    const failing = (code: 'unreachable' | 'unauthorized', mayBeOff: boolean) =>
      evaluateCheck(check, { readings: [[reading, '', new FailedRequest(code)]], mayBeOff }).failing
    expect(failing('unreachable', true)).toEqual([])
    expect([failing('unreachable', false), failing('unauthorized', true)]).toEqual([
      ['PbsUnwatched vault'],
      ['PbsUnwatched vault'],
    ])
  })
})

describe('thresholds', () => {
  const storages = ['pve1', 'pve2'].flatMap((node) =>
    ['local', 'tank'].map((name) => storage(node, name, { usedBytes: 85 })),
  )
  const failing = (settings: CheckScenario['settings']) =>
    evaluateCheck(storageSpace, { cluster: { storages }, settings }).failing.map((key) => key.split(' home/')[1])

  it('the most specific override of a threshold wins, wherever it stands', () => {
    expect(failing({})).toEqual([])
    expect(failing({ thresholds: { storageFull: 80 } })).toHaveLength(4)
    const overrides = [
      { node: 'pve2', storage: 'tank', thresholds: { storageFull: 10 } },
      { storage: 'tank', thresholds: { storageFull: 99 } },
      { node: 'pve1', thresholds: { storageFull: 80 } },
      { cluster: 'attic', storage: 'local', thresholds: { storageFull: 1 } },
    ]
    expect(failing({ overrides })).toEqual(['pve1/local', 'pve2/tank'])
  })
})

describe('the declarations', () => {
  it('every check that a file exports is listed in all.ts', async () => {
    const files = globSync('../*/*.ts', { cwd: import.meta.dirname }).filter((file) => !file.endsWith('.test.ts'))
    const modules = await Promise.all(files.map((file) => import(join(import.meta.dirname, file))))
    const checks = modules.flatMap(Object.values).filter((value) => value?.area && value.alerts)
    expect(checks.length).toBeGreaterThan(15)
    expect(checks.filter((check) => !ALL_CHECKS.includes(check)).map(({ name }) => name)).toEqual([])
  })

  it.each([
    ['checks', ALL_CHECKS.map(({ source = 'cluster', name }) => `${source} ${name}`)],
    ['alerts', ALL_CHECKS.flatMap(({ alerts }) => Object.keys(alerts))],
    ['metrics', ALL_CHECKS.flatMap(({ metrics = {} }) => Object.keys(metrics))],
    ['readings', collectDeclarations(ALL_CHECKS, ({ readings }) => readings).map(({ name }) => name)],
    ['journal readings', collectDeclarations(ALL_CHECKS, ({ journals }) => journals).map(({ name }) => name)],
    ['thresholds', collectDeclarations(ALL_CHECKS, ({ thresholds }) => thresholds).map(({ key }) => key)],
  ])('no two %s have the same name', (_, names) => {
    expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([])
  })

  it('every alert says in whole sentences what it means and what to do first', () => {
    const lacking = [...CHECK_ALERTS].filter(
      ([, { description, firstStep }]) => !description.endsWith('.') || !formatWords(firstStep).endsWith('.'),
    )
    expect(lacking.map(([name]) => name)).toEqual([])
  })
})
