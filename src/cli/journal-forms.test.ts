import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { analyzeRebootFiles } from './journal/analyze-reboot.ts'

const RECORDED = join(import.meta.dirname, '../../test/golden/reboots')

/** A parsed line of a recorded journal. */
type Said = {
  readonly at: Date
  readonly micros: string
  readonly by: string
  readonly pid?: string
  readonly says: string
}
type Boot = readonly Said[]

function boot(name: string, file: string): Boot {
  const lines = readFileSync(join(RECORDED, name, file), 'utf8').split('\n')
  return lines.flatMap((line) => {
    const [, time = '', micros = '', by = '', pid, says = ''] =
      /^(\S+)\.(\d{6})\S+ \S+ ([^\s:[]+)(?:\[(\d+)\])?: (.*)$/.exec(line) ?? []
    return time === '' ? [] : [{ at: new Date(`${time}Z`), micros, by, says, ...(pid === undefined ? {} : { pid }) }]
  })
}

const two = (value: number) => `${value}`.padStart(2, '0')
const clock = ({ at }: Said) => at.toISOString().slice(11, 19)
const date = ({ at }: Said) => at.toISOString().slice(0, 10)
const short = (month: string) => (said: Said) => `${month} ${two(said.at.getUTCDate())} ${clock(said)}`
const sayer = ({ by, pid }: Said) => (pid === undefined ? by : `${by}[${pid}]`)
const line = (stamp: (said: Said, first: Said) => string) => (said: Said, first: Said) =>
  `${stamp(said, first)} pve1 ${sayer(said)}: ${said.says}`
const uptime = ({ at, micros }: Said, first: Said) =>
  `${String(Math.floor((at.getTime() - first.at.getTime()) / 1000)).padStart(5)}.${micros}`
const realtime = ({ at, micros }: Said) => `${at.getTime() / 1000}${micros}`
const UNITS: Readonly<Record<string, string>> = {
  systemd: 'init.scope',
  pmxcfs: 'pve-cluster.service',
  kernel: 'kernel',
}

const fieldsOf = (said: Said, id: string) => ({
  __CURSOR: `s=6c1d;i=1;b=${id}`,
  __REALTIME_TIMESTAMP: realtime(said),
  _BOOT_ID: id,
  _HOSTNAME: 'pve1',
  SYSLOG_IDENTIFIER: said.by,
  ...(said.pid === undefined ? {} : { _PID: said.pid }),
  MESSAGE: said.says,
})

/** Formats an entry for the export format, which writes a coloured value with a length prefix instead of `=`. */
function exported(said: Said, id: string): string {
  const { MESSAGE, ...fields } = fieldsOf(said, id)
  const message = Buffer.from(`\u001b[0;1;39m${MESSAGE}\u001b[0m\n__CURSOR=x\nMESSAGE=Kernel panic - not syncing: no\n`)
  const length = Buffer.alloc(8)
  length.writeBigUInt64LE(BigInt(message.length))
  const plain = Object.entries(fields).map(([name, value]) => `${name}=${value}\n`)
  const binary = `MESSAGE\n${length.toString('latin1')}${message.toString('latin1')}\n`
  return `${plain.slice(0, 3).join('')}${binary}${plain.slice(3).join('')}`
}

type Form = (said: Said, first: Said, id: string) => string
const FORMS: Readonly<Record<string, Form>> = {
  short: line(short('Nov')),
  'short in Spanish': line(short('nov')),
  'short in Finnish': line(short('marras')),
  'short in Japanese': line(short('11月')),
  'short in Ukrainian': line(short('лис')),
  'short in Catalan': line(short('de nov.')),
  'short-precise': line((said) => `${short('Nov')(said)}.${said.micros}`),
  'short-iso': line((said) => `${date(said)}T${clock(said)}+00:00`),
  'short-full': line((said) => `Fri ${date(said)} ${clock(said)} UTC`),
  'short-full of a zone without a name': line((said) => `Fri ${date(said)} ${clock(said)} +03`),
  'short-unix': line((said) => `${said.at.getTime() / 1000}.${said.micros}`),
  'short-monotonic': line((said, first) => `[${uptime(said, first)}]`),
  'short-delta': line((said, first) => `[${uptime(said, first)} <    0.000123 >]`),
  'without a host': (said) => `${short('Nov')(said)} ${sayer(said)}: ${said.says}`,
  'with-unit': (said) => {
    const unit = UNITS[said.by] ?? `${said.by}.service`
    return `Fri ${date(said)} ${clock(said)} UTC pve1 ${sayer({ ...said, by: unit })}: ${said.says}`
  },
  json: (said, _, id) => JSON.stringify(fieldsOf(said, id)),
  'json-pretty': (said, _, id) => JSON.stringify(fieldsOf(said, id), null, '\t'),
  'json-sse': (said, _, id) => `data: ${JSON.stringify(fieldsOf(said, id))}\n`,
  'json with bytes': (said, _, id) => JSON.stringify({ ...fieldsOf(said, id), MESSAGE: [...Buffer.from(said.says)] }),
  export: (said, _, id) => exported(said, id),
  verbose: (said, _, id) => {
    const fields = Object.entries(fieldsOf(said, id)).filter(([name]) => !name.startsWith('__'))
    return [
      `Fri ${date(said)} ${clock(said)}.${said.micros} UTC [s=6c1d;i=1;b=${id}]`,
      ...fields.map(([name, value]) => `    ${name}=${value}`),
    ].join('\n')
  },
  'syslog of old': (said, first) => {
    const own = said.by === 'kernel' ? `[${uptime(said, first)}] ` : ''
    return `${short('Nov')(said)} pve1 ${sayer(said)}: ${own}${said.says}`
  },
  'syslog of today': (said, first) => {
    const own = said.by === 'kernel' ? `[${uptime(said, first)}] ` : ''
    return `${date(said)}T${clock(said)}.${said.micros}+01:00 pve1 ${sayer(said)}: ${own}${said.says}`
  },
}

const CASES = {
  'recorded-clean-reboot': 'clean-reboot',
  'recorded-quorum-loss-fence': 'quorum-loss-fence',
  'recorded-mux-sigkill': 'watchdog-daemon-crashed',
  'recorded-powercut': 'abrupt-undetermined',
} as const

function written(name: string, form: Form): string {
  const boots = ['prev.txt', 'cur.txt'].map((file) => boot(name, file))
  return boots
    .flatMap((lines, index) => lines.map((said) => `${form(said, lines[0] as Said, `${index}`.repeat(32))}\n`))
    .join('')
}

const plain = () => written('recorded-clean-reboot', FORMS.short as Form)

let directory: string
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'forms-'))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

async function judged(content: string | Buffer) {
  const file = join(directory, 'journal')
  writeFileSync(file, content)
  return analyzeRebootFiles({ journal: file }, undefined)
}
async function causeOf(content: string | Buffer): Promise<string> {
  const found = await judged(content)
  return found.ok ? found.verdict.cause : found.sentence
}

describe('the format of a journal', () => {
  it.each(Object.entries(FORMS))('a journal formatted as %s yields the same cause', async (name, form) => {
    for (const [recorded, cause] of Object.entries(CASES)) {
      const text = written(recorded, form)
      expect(await causeOf(name === 'export' ? Buffer.from(text, 'latin1') : text), recorded).toBe(cause)
    }
  })

  const lines = () => plain().split('\n')
  it.each<readonly [string, () => string | Buffer]>([
    ['with Windows line ends', () => plain().replaceAll('\n', '\r\n')],
    ['with a byte order mark', () => `\ufeff${plain()}`],
    ['in UTF-16', () => Buffer.from(`\ufeff${plain()}`, 'utf16le')],
    ['in UTF-16 with the other order of bytes', () => Buffer.from(`\ufeff${plain()}`, 'utf16le').swap16()],
    ['packed', () => gzipSync(plain())],
    ['with Latin-1 in its messages', () => Buffer.from(plain().replaceAll('\n', ' \u00e9\n'), 'latin1')],
    ['in colours', () => plain().replaceAll(/^(.*?: )(.*)$/gm, '\u001b[0;1;39m$1\u001b[0m\u001b[0;1;31m$2\u001b[0m')],
    ['in colours that less spelled out', () => plain().replaceAll(/^(.*?: )(.*)$/gm, 'ESC[0;1;39m$1ESC[0m$2')],
    [
      'behind the greeting of a login',
      () => `Linux pve1 6.8\nLast login: Fri Nov 20 10:00:00 2026 from x\n\n${plain()}`,
    ],
    ['before the end of one', () => `${plain()}logout\nConnection to pve1 closed.\n`],
    ['cut in its first and its last line', () => plain().slice(25, -25)],
    [
      'with marks of a pager',
      () =>
        lines()
          .flatMap((each, at) => (at % 50 === 49 ? [each, `lines ${at - 49}-${at}`] : [each]))
          .join('\n'),
    ],
    ['with a border', () => plain().replace(/^.*Linux version/m, (first) => `-- Boot ${'a'.repeat(32)} --\n${first}`)],
  ])('the cause of a reboot is found in this variant of a journal: %s', async (_, text) => {
    expect(await causeOf(text())).toBe('clean-reboot')
  })
})

describe('a journal of many boots', () => {
  it('--boot selects a reboot in a journal with many boots', async () => {
    const file = join(directory, 'many')
    const names = ['recorded-mux-sigkill', 'recorded-clean-reboot'] as const
    writeFileSync(file, names.map((name) => written(name, FORMS.short as Form)).join(''))
    const why = async (boot?: number) => {
      const found = await analyzeRebootFiles({ journal: file, ...(boot === undefined ? {} : { boot }) }, undefined)
      return found.ok ? found.verdict.cause : found.sentence
    }
    expect(await why()).toBe('clean-reboot')
    expect(await why(-2)).toBe('watchdog-daemon-crashed')
    expect(await why(-3)).toContain('--boot -3 is out of range: ')
  })
})

describe('an incomplete log', () => {
  const first = (name: string) =>
    written(name, FORMS.short as Form)
      .split(/^(?=.*Linux version)/m)
      .filter(Boolean)[0] ?? ''
  it.each<readonly [string, () => string]>([
    [
      'the kernel alone',
      () => written('recorded-clean-reboot', FORMS['syslog of old'] as Form).replaceAll(/^(?!.* kernel: ).*\n/gm, ''),
    ],
    ['no last line end', () => first('recorded-clean-reboot').slice(0, -4_000)],
    [
      'the first page of a pager',
      () => `${first('recorded-clean-reboot').split('\n').slice(0, 50).join('\n')}\nlines 1-50\n`,
    ],
  ])('an incomplete log is not taken for an abrupt end: %s', async (_, text) => {
    expect(await causeOf(text())).toBe('cannot-tell')
  })

  it('a journal with a single boot is treated as possibly still running', async () => {
    const found = await judged(first('recorded-powercut'))
    expect(found).toMatchObject({ verdict: { cause: 'abrupt-undetermined' } })
    expect(found.ok && found.verdict.missing[0]).toContain('journalctl --list-boots')
  })

  it.each([
    ['short-iso', FORMS['short-iso'] as Form],
    ['short', FORMS.short as Form],
    ['short-full', FORMS['short-full'] as Form],
  ])('a boot that is still logging (%s) is not treated as ended', async (_, form) => {
    const file = join(directory, 'running')
    const said = boot('recorded-powercut', 'prev.txt')
    const last = said.at(-1) as Said
    writeFileSync(file, said.map((each) => `${form(each, last, '')}\n`).join(''))
    const judgedAfter = (ms: number) =>
      analyzeRebootFiles({ journal: file }, undefined, new Date(last.at.getTime() + ms))
    expect(await judgedAfter(5_000)).toMatchObject({ ok: false, sentence: expect.stringContaining('is still running') })
    expect(await judgedAfter(300_000)).toMatchObject({ ok: true, verdict: { cause: 'abrupt-undetermined' } })
  })

  it('a reboot request counts as a clean reboot in a syslog, which ends before the journal does', async () => {
    const end =
      'rsyslogd: [origin software="rsyslogd" swVersion="8.2302.0" x-pid="700" x-info="https://www.rsyslog.com"]'
    const text = (asked: string) => `Dec 13 12:00:00 pve1 cron[1]: x
Dec 13 12:00:47 pve1 ${asked}
Dec 13 12:00:48 pve1 ${end} exiting on signal 15.
Dec 13 12:02:00 pve1 ${end} start
Dec 13 12:02:00 pve1 kernel: [    0.000000] Linux version 6.8.12-4-pve
`
    expect(await causeOf(text('systemd-logind[880]: The system will reboot now!'))).toBe('clean-reboot')
    expect(await causeOf(text('systemd[1]: Stopping rsyslog.service...'))).toBe('abrupt-undetermined')
  })

  it('dmesg -T output gives evidence from the next boot, but none about how the last one ended', async () => {
    const dmesg = (says: string) =>
      `[Fri Nov 20 19:33:10 2026] Linux version 6.14.8-2-pve\n[Fri Nov 20 19:33:11 2026] ${says}\n`
    expect(await causeOf(dmesg('usb 1-1: new device'))).toBe('cannot-tell')
    const failed = 'mce: [Hardware Error]: CPU 5: Machine Check: 0 Bank 5: bea0000000000108'
    expect(await causeOf(dmesg(failed))).toBe('hardware-error')
    expect(await causeOf(`[    0.000000] Linux version 6.14\n[    0.100000] ${failed}\n`)).toBe('hardware-error')
  })
})

describe('unreadable input', () => {
  it.each<readonly [string, () => string | Buffer, string]>([
    [
      'messages alone',
      () => 'The system will reboot now!\nJournal stopped\n',
      'begins with “The system will reboot now!”',
    ],
    [
      'months of an unknown language',
      () => written('recorded-clean-reboot', line(short('Mulgul'))),
      'begins with “Mulgul 20 ',
    ],
    [
      'a change into one',
      () =>
        `${written('recorded-clean-reboot', line(short('Nov')))}${written('recorded-powercut', line(short('Mulgul')))}`,
      'such as “Mulgul 20 ',
    ],
    [
      'the newest first',
      () =>
        written('recorded-clean-reboot', FORMS['short-iso'] as Form)
          .trim()
          .split('\n')
          .toReversed()
          .join('\n'),
      'journalctl -r',
    ],
    ['the width of a terminal', () => plain().replaceAll(/^(.{99}).{2,}$/gm, '$1>'), '--no-pager'],
    [
      'the older file behind the newer one',
      () => ['14', '12'].map((day) => `Dec ${day} 10:00:00 pve1 a[1]: x\nDec ${day} 11:00:00 pve1 a[1]: y\n`).join(''),
      'cat syslog.1 syslog',
    ],
    [
      'entries without their speakers',
      () => '{"__REALTIME_TIMESTAMP":"1763666362498656","MESSAGE":"Journal stopped"}\n',
      'begins with “Journal stopped”',
    ],
    ['nothing', () => '', 'it is empty'],
    [
      'months in Latin-1',
      () => Buffer.from(written('recorded-clean-reboot', line(short('d\u00e9c.'))), 'latin1'),
      'dates that are not valid UTF-8',
    ],
    ['a journal that has no such boot', () => '-- No entries --\n', 'begins with “-- No entries --”'],
  ])('an unreadable log is rejected with the journalctl command to use: %s', async (_, text, seen) => {
    const found = await judged(text())
    expect(found).toMatchObject({ ok: false, sentence: expect.stringContaining(seen) })
    expect(found).toMatchObject({ sentence: expect.stringContaining('LC_ALL=C journalctl -b -1 -o short-iso') })
  })

  it.each([
    ['journald’s own file', 'LPKSHHRH\0\0\0\0', 'journalctl --file '],
    ['another archive', '\u00fd7zXZ\0\0\0', 'xz -dc '],
    ['UTF-16LE without a mark', 'N\0o\0v\0 \0', 'without a byte order mark; convert it with iconv -f UTF-16LE '],
    ['UTF-16BE without a mark', '\0N\0o\0v\0 ', 'without a byte order mark; convert it with iconv -f UTF-16BE '],
  ])('a binary file is rejected with the command that converts it: %s', async (_, text, remedy) => {
    expect(await causeOf(Buffer.from(text, 'latin1'))).toContain(remedy)
  })
})
