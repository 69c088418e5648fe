import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { parseAlertmanagerYaml } from '../../../src/cli/read-alertmanager.ts'
import { checkAlertmanager } from '../../../src/clients/alertmanager/check.ts'
import { formatRelayReceiverYaml } from '../../../src/clients/alertmanager/receiver-snippet.ts'
import { matchRoutes } from '../../../src/clients/alertmanager/routes.ts'
import { missingPeers, peer } from '../../peers/find-peer.ts'
import { generateConfiguration } from './generate.ts'

const reason = missingPeers('amtool')
if (reason !== undefined) console.warn(`skipped: what Alertmanager's own amtool says of the same files: ${reason}`)

const folder = import.meta.dirname
const cases = readdirSync(folder).filter((name) => name.endsWith('.yml'))
const OPTIONS = { deadMan: 'Watchdog', relays: [] }

/** Set `AMTOOL_FILES=20000` to test more files, or `AMTOOL_SEED=7` to test different ones. */
const FILES = Number(process.env.AMTOOL_FILES ?? 200)
const SEED = Number(process.env.AMTOOL_SEED ?? 1)
const AT_ONCE = 200

function amtool(...args: string[]) {
  const found = peer('amtool')
  if ('missing' in found) throw new Error(found.missing)
  return spawnSync(found.path, args, { encoding: 'utf8', maxBuffer: 1 << 28 })
}

/**
 * Returns amtool's error for each file, or undefined if it accepts the file. A file that crashes it counts as rejected.
 */
function refusedByAmtool(files: readonly string[]): ReadonlyMap<string, string | undefined> {
  const { stdout } = amtool('check-config', ...files)
  const said = /^Checking '(.*?)' {2}(SUCCESS|FAILED: [\s\S]*?)$(?=\n\n|\nFound|\nChecking)/gm
  const found = new Map(
    [...stdout.matchAll(said)].map(([, file = '', words]) => [file, words === 'SUCCESS' ? undefined : words] as const),
  )
  if (found.size === files.length) return found
  if (files.length === 1) return new Map([[files[0] as string, 'it chokes on it']])
  const half = Math.ceil(files.length / 2)
  return new Map([...refusedByAmtool(files.slice(0, half)), ...refusedByAmtool(files.slice(half))])
}

/** Returns the error that the checker predicts for Alertmanager 0.25, if any. */
function refusedByUs(text: string): string | undefined {
  const read = parseAlertmanagerYaml(text, 'alertmanager.yml')
  if (!read.ok) return read.sentence
  const { findings, model } = checkAlertmanager(read.source, OPTIONS)
  const refused = findings.find(({ impact }) => impact === 'Alertmanager rejects the whole file.')
  const need = model.versionRequirements.find(({ rejectedByOlderVersions }) => rejectedByOlderVersions)
  return refused?.sentence ?? (need === undefined ? undefined : `${need.entry.path.join('.')} needs ${need.version}`)
}

const ALERTS: readonly Record<string, string>[] = [
  { alertname: 'Watchdog', severity: 'none' },
  { alertname: 'AnyCriticalAlert', severity: 'critical' },
  { alertname: 'HostDown', severity: 'critical', host: 'pve12', team: 'DB' },
  { alertname: 'HostDown', severity: 'warning', host: 'pve', team: 'db' },
  { alertname: 'X', severity: 'info', team: 'web' },
  { alertname: 'X', team: 'dbx' },
  { alertname: 'X', team: "''" },
  { alertname: 'X', severity: 'warning', note: 'a, b \\ "c"' },
]

describe.skipIf(reason)('amtool agrees', () => {
  const directory = mkdtempSync(join(tmpdir(), 'amtool-'))
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  let verdicts: ReturnType<typeof refusedByAmtool> | undefined

  it.each(cases)('amtool agrees with the checker on %s', (name) => {
    const file = join(folder, name)
    const text = readFileSync(file, 'utf8')
    verdicts ??= refusedByAmtool(cases.map((each) => join(folder, each)))
    const theirs = verdicts.get(file)
    expect([theirs, refusedByUs(text) !== undefined]).toEqual([theirs, theirs !== undefined])
    const read = parseAlertmanagerYaml(text, file)
    if (theirs !== undefined || !read.ok) return
    const { model } = checkAlertmanager(read.source, OPTIONS)
    for (const labels of ALERTS) {
      const pairs = Object.entries(labels).map(([key, value]) => `${key}=${JSON.stringify(value)}`)
      const tested = amtool('config', 'routes', 'test', `--config.file=${file}`, ...pairs)
      expect([tested.stderr.replace(/^Warning: .*\n/, ''), tested.status]).toEqual(['', 0])
      const ours = matchRoutes(model.route, labels).map(({ receiver }) => receiver)
      expect([labels, ours.join(',')]).toEqual([labels, tested.stdout.trim()])
    }
  })

  const patienceMs = 60_000 + FILES * 100
  it(`amtool agrees with the checker on ${FILES} generated, mostly near-valid files (seed ${SEED})`, {
    timeout: patienceMs,
  }, () => {
    const counts = { refused: 0, taken: 0 }
    for (let from = 0; from < FILES; from += AT_ONCE) {
      const texts = new Map(
        Array.from({ length: Math.min(AT_ONCE, FILES - from) }, (_, index) => {
          const seed = SEED * 1_000_000 + from + index
          return [join(directory, `${seed}.yml`), generateConfiguration(seed)] as const
        }),
      )
      for (const [file, text] of texts) writeFileSync(file, text)
      for (const [file, theirs] of refusedByAmtool([...texts.keys()])) {
        const text = texts.get(file) as string
        const ours = refusedByUs(text)
        counts[theirs === undefined ? 'taken' : 'refused'] += 1
        if ((ours === undefined) !== (theirs === undefined)) expect({ text, ours }).toEqual({ text, ours: theirs })
      }
    }
    // The comparison is meaningful only if there are both valid and invalid files.
    expect(Math.min(counts.refused, counts.taken)).toBeGreaterThan(FILES / 5)
  })

  it('amtool accepts the suggested receiver with any relay addresses', () => {
    for (const [a, b, deadMan] of [
      [undefined, undefined, 'Watchdog'],
      ['http://10.0.0.7:8000', 'https://relay.example.org/watchdog/hooks/alertmanager', 'It\'s "dead" \\'],
    ] as const) {
      const text = formatRelayReceiverYaml({ a, b }, deadMan)
      const file = join(directory, 'pasted.yml')
      writeFileSync(file, text)
      expect(amtool('check-config', file)).toMatchObject({ status: 0, stdout: expect.stringContaining('1 receivers') })
      const read = parseAlertmanagerYaml(text, file)
      const report = read.ok ? checkAlertmanager(read.source, { deadMan, relays: [] }) : undefined
      expect(report?.findings).toEqual([])
      expect(report?.deadMan).toEqual([{ receiver: 'proxmox-watchdog', notifies: true, everyMs: 60_000 }])
    }
  })
})
