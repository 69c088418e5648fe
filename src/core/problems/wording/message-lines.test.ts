import { expect, test } from 'vitest'
import { formatWords } from '../../words.ts'
import { formatLines } from './message-lines.ts'

const failedBackup = (vmid: number, text: object) => ({
  ...{ name: 'PveBackupFailed', severity: 'warning', status: 'firing', summary: 'A backup has failed' },
  ...{ labels: { guest: `qemu/${vmid}` }, guestTitle: `vm (${vmid})`, text },
})

/** Returns the lines of the message about a group of warnings, which is never shortened. */
function describeGroup(urgent: readonly object[]): string[] {
  const cause = { kind: 'group', title: 'Backups have failed' }
  const problem = { ...cause, severity: 'warning', status: 'needs-you', consequences: [] }
  const context = { cause, record: {}, members: [], down: [], inhibitedCount: 0, nowMs: 0 }
  const { lines } = formatLines({ context, cause, problem, title: cause.title, urgent, lead: urgent.at(-1) })
  return lines.map((line) => formatWords(line))
}

test('advice that is for one of several guests names it, and the usual advice is given once for all', () => {
  const lines = describeGroup([
    failedBackup(100, { finding: 'The first has failed.', advice: 'Read the log.' }),
    failedBackup(101, { finding: 'The second has failed.', advice: 'Unlock it.', keepsAdvice: true }),
    failedBackup(102, { finding: 'The third has failed.', advice: 'Read the log.' }),
  ])
  expect(lines.slice(3)).toEqual(['Read the log.', 'For vm (101): Unlock it.'])
})

test('a message that a channel may cut off gives its advice after the first finding', () => {
  const findAdvice = (error: string) =>
    describeGroup(
      [100, 101, 102].map((vmid) => failedBackup(vmid, { finding: `${vmid}: ${error}`, advice: 'Read the log.' })),
    ).indexOf('Read the log.')
  expect([findAdvice('no space'), findAdvice('no space '.repeat(40))]).toEqual([3, 1])
})
