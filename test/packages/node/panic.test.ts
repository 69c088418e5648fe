import { expect, test } from 'vitest'
import { TimerBoard } from './timer-board.ts'

const SETTINGS = 'etc/default/proxmox-watchdog-node'
const PANIC = 'proc/sys/kernel/panic'

function bootWith(value: string): TimerBoard {
  const board = new TimerBoard({ [SETTINGS]: `PANIC_REBOOT='${value}'`, 'run/systemd/system/.keep': '' })
  board.boot('clean')
  return board
}

const readStatus = (board: TimerBoard) => board.shell('bin/proxmox-watchdog-node status | grep panic-reboot')

test.each([
  ['yes', '30', /^ok .* after 30 s/],
  ['dry-run', '0', /^off .*dry-run/],
  ['no', '0', /^off .* stays down/],
])('a boot with PANIC_REBOOT=%s leaves kernel.panic at %s', (value, seconds, status) => {
  const board = bootWith(value)
  expect(board.read(PANIC)).toBe(seconds)
  expect(readStatus(board)).toMatch(status)
})

test('turning the reboot after a panic off, or removing the package, restores kernel.panic', () => {
  const [changed, removed] = [bootWith('yes'), bootWith('yes')]
  changed.write({ [SETTINGS]: "PANIC_REBOOT='no'" })
  changed.run('refresh')
  removed.run('undo')
  expect([changed.read(PANIC), removed.read(PANIC)]).toEqual(['0', '0'])
})

test.each(['0', '5'])('a kernel.panic of %s that the owner sets later is kept', (seconds) => {
  const board = bootWith('yes')
  board.write({ [PANIC]: seconds })
  board.run('refresh')
  expect(board.read(PANIC)).toBe(seconds)
  board.run('undo')
  expect(board.read(PANIC)).toBe(seconds)
})

test('the timer and PANIC_REBOOT do not take the reboot after a panic from each other', () => {
  const board = bootWith('yes')
  board.run('timer-enable')
  board.run('timer-disable')
  expect(board.read(PANIC)).toBe('30')
  board.run('timer-enable')
  board.write({ [SETTINGS]: "PANIC_REBOOT='no'" })
  board.run('refresh')
  expect(board.read(PANIC)).toBe('30')
  board.run('timer-disable')
  expect(board.read(PANIC)).toBe('0')
})

test('a node that crashes in three boots in a row is not rebooted again until it has stayed up for an hour', () => {
  const board = bootWith('yes')
  const delays = [1, 2, 3].map(() => {
    board.boot('unclean')
    board.run('refresh')
    return board.read(PANIC)
  })
  expect(delays).toEqual(['30', '30', '0'])
  expect(readStatus(board)).toMatch(/^warning .* off after 3 unclean boots/)
  board.write({ 'proc/uptime': '3600.00 0' })
  board.run('refresh')
  expect(board.read(PANIC)).toBe('30')
})
