import { describe, expect, it } from 'vitest'
import { parseBackupMode, parseTaskLog } from './task-log.ts'

const COMMAND = 'INFO: starting new backup job: vzdump 100 101 102 103 --storage nas --mode snapshot'

describe('the log of a backup job', () => {
  it.each<[string, string[], object]>([
    [
      'of several guests, one of which failed',
      [
        COMMAND,
        'INFO: skip external VMs: 102, 103',
        'INFO: Starting Backup of VM 100 (qemu)',
        'INFO:   5% (1.6 GiB of 32.0 GiB) in 3s, read: 547.5 MiB/s, write: 0 B/s',
        'ERROR: Backup of VM 100 failed - no space left on device',
        'INFO: Failed at 2026-12-18 21:00:04',
        'INFO: Starting Backup of VM 101 (lxc)',
        'INFO: Finished Backup of VM 101 (00:00:20)',
        'INFO: Backup job finished with errors',
        'TASK ERROR: job errors',
      ],
      { guests: { 100: { ok: false, why: 'no space left on device' }, 101: { ok: true } }, unreached: [] },
    ],
    [
      'that a signal ended',
      [
        COMMAND,
        'INFO: Starting Backup of VM 100 (qemu)',
        'INFO: Finished Backup of VM 100 (00:00:20)',
        'INFO: Starting Backup of VM 101 (qemu)',
        'ERROR: Backup of VM 101 failed - interrupted by signal',
        'ERROR: Backup job failed - interrupted by signal',
        'TASK ERROR: interrupted by signal',
      ],
      {
        guests: { 100: { ok: true }, 101: { ok: false, why: 'interrupted by signal' } },
        unreached: ['102', '103'],
        end: 'interrupted by signal',
      },
    ],
    [
      'that ended with its node',
      ['INFO: starting new backup job: vzdump --all 1 --storage nas', 'INFO: Starting Backup of VM 100 (qemu)'],
      { guests: { 100: { ok: false } } },
    ],
    [
      'that came to no guest',
      ["TASK ERROR: could not activate storage 'nas': storage 'nas' is not online"],
      { guests: {}, end: "could not activate storage 'nas': storage 'nas' is not online" },
    ],
    [
      'with a guest that is gone',
      ["ERROR: Backup of VM 999 failed - unable to find VM '999'", 'TASK ERROR: job errors'],
      { guests: { 999: { ok: false, why: "unable to find VM '999'" } } },
    ],
    ['that is no longer there', ['unable to open file - No such file or directory'], { guests: {} }],
  ])('a backup log is parsed: %s', (_, lines, expected) => {
    expect(parseTaskLog(lines, true)).toMatchObject({ whole: true, ...expected })
  })

  it('a partly read backup log does not mark its last guest as failed', () => {
    expect(parseTaskLog([COMMAND, 'INFO: Starting Backup of VM 100 (qemu)'], false)).toEqual({
      whole: false,
      guests: {},
      command: { isAll: false, isScheduled: false, storage: 'nas', vmids: [100, 101, 102, 103] },
    })
  })
})

it('the startall log shows which guests started and which failed', () => {
  const lines = ['Starting VM 101', 'Starting CT 102', 'Starting VM 101 failed: no such volume', 'TASK OK']
  expect(parseTaskLog(lines, true)).toEqual({
    whole: true,
    guests: { 101: { ok: false, why: 'no such volume' }, 102: { ok: true } },
    end: 'OK',
  })
})

it('the options of a backup are read from the line that Proxmox VE 9.2.11 logs, whatever its notes say', () => {
  const line = String.raw`INFO: starting new backup job: vzdump --notes-template '{{guestname}} it'\''s --storage x' --node pve1 --all 1 --exclude 101 --storage local --quiet 1`
  const expected = { isAll: true, isScheduled: true, exclude: [101] }
  expect(parseTaskLog([line], true).command).toEqual({ ...expected, storage: 'local' })
  expect(parseTaskLog([line.replace(' --storage local', '')], true).command).toEqual(expected)
})

it('the mode of a running backup is that of its current guest, or else that of its command', () => {
  const command = 'INFO: starting new backup job: vzdump --mode snapshot --notification-mode auto'
  expect(parseBackupMode([command])).toBe('snapshot')
  expect(parseBackupMode([command, 'INFO: backup mode: stop', 'INFO: backup mode: suspend'])).toBe('suspend')
})
