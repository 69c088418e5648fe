import { describe, expect, test } from 'vitest'
import { parseHostFacts } from '../../../src/clients/ssh/updates/facts.ts'
import { HOST_SHELL_FUNCTIONS } from '../../../src/clients/ssh/updates/host-updater.ts'
import { ScriptReport } from '../../../src/clients/ssh/updates/report.ts'
import { TimerBoard } from './timer-board.ts'

const TCO = 'sys/bus/platform/devices/iTCO_wdt.1.auto/modalias'
const CLUSTER = { 'etc/corosync/corosync.conf': '' }
const MASKED = { 'mux-enabled': 'masked' }
const SECONDS = 'var/lib/proxmox-watchdog-node/timer/seconds'

/** Returns a board in the boot in which the timer is expected to fire. */
function inTrial(files = {}): TimerBoard {
  const board = new TimerBoard(files)
  board.run('timer-test first')
  board.boot('clean')
  return board
}

function proved(files = {}): TimerBoard {
  const board = inTrial(files)
  board.write({ [SECONDS]: '9\n10\n', answer: 'reset' })
  board.boot('unclean')
  return board
}

test('the watchdog’s scripts pass its commands to the package, and understand the replies', () => {
  const board = new TimerBoard(CLUSTER)
  const call = (line: string) => board.shell(`${HOST_SHELL_FUNCTIONS}\npackages_busy() { false; }\n${line}`)
  const read = () =>
    parseHostFacts('pve1', new ScriptReport(`boot-id 1\nrunning 6\nnext 6\n${call('report_timer')}`))?.timer
  expect(read()).toEqual({ state: 'off', name: 'Intel TCO (iTCO_wdt)', needsTest: true })
  expect(call('node_timer timer-enable')).toMatch(/^refused This node can run HA services.* enables it\n$/)
  expect(call('node_timer timer-test test-7')).toBe('')
  expect(read()?.test).toMatchObject({ id: 'test-7', result: 'running' })
  board.boot('clean')
  board.write({ [SECONDS]: '9\n10\n', answer: 'reset' })
  board.boot('unclean')
  expect(read()).toMatchObject({ state: 'active', proof: { resetMs: 10_000 }, test: { result: 'passed' } })
})

describe('finding and enabling the hardware timer', () => {
  test('looking lists the timers, best first, and neither loads nor opens anything', () => {
    const board = new TimerBoard({
      'sys/class/ipmi/ipmi0': '',
      'sys/firmware/acpi/tables/WDAT': '',
      'sys/bus/pci/devices/0000:00:14.0/modalias': 'pci:v00001022d0000790Bsv00001043sd000087C0bc0Csc05i00',
    })
    expect(board.run('timer')).toBe(`found wdat_wdt ACPI WDAT
found iTCO_wdt Intel TCO
found sp5100_tco AMD SP5100
found ipmi_watchdog BMC
state off
ha no
panic 0`)
    expect(board.calls()).toEqual([])
  })

  test.each([
    ['timer-enable', { [TCO]: '' }, 'no-timer'],
    ['timer-enable sp5100_tco', {}, 'no-timer'],
    ['timer-enable', MASKED, 'disarmed'],
    ['timer-test first', MASKED, 'disarmed'],
    ['timer-enable', { 'runtime-watchdog': '30s' }, 'in-use'],
    ['timer-enable', CLUSTER, 'needs-test'],
    ['timer-enable', { 'etc/pve/ha/resources.cfg': 'vm: 100' }, 'needs-test'],
    ['timer-test ../first', {}, 'failed'],
    ['timer-test first', { 'bin/qm': '#!/bin/sh\nexit 2' }, 'failed'],
  ])('`%s` with %j is refused as %s and changes nothing', (command, files, code) => {
    const board = new TimerBoard(files)
    expect(board.run(command, 1)).toMatch(new RegExp(`^refused ${code} [^\n]+$`))
    expect(board.calls()).toEqual([])
    expect(board.run('timer')).toMatch(/state (off|disarmed)\n.*\npanic 0$/)
  })

  test.each(['timer-disable', 'undo'])('the driver changes only at a boot, also after `%s`', (command) => {
    const board = new TimerBoard()
    expect(board.run('timer-enable')).toContain('state pending\nha no\npanic 30\ndriver iTCO_wdt')
    board.run('timer-boot')
    expect(board.calls()).toEqual(['enable timer'])
    board.boot('clean')
    expect(board.calls()).toEqual(['modprobe iTCO_wdt', 'open', 'daemon-reload'])
    expect(board.run('timer')).toContain('state active\nha no\npanic 30')
    board.run(command)
    expect(board.calls()).toEqual(['disable timer'])
    expect(board.run('timer')).toMatch(/state ending\nha no\npanic 0$/)
    board.boot('clean')
    expect(board.owner()).toBe('softdog')
  })

  test('the owner’s own kernel.panic is kept', () => {
    const board = new TimerBoard({ 'proc/sys/kernel/panic': '30' })
    board.run('timer-enable')
    expect(board.run('timer-disable')).toContain('panic 30')
  })

  test('a BMC does not get its long timeout after a panic', () => {
    const board = new TimerBoard({ 'sys/class/ipmi/ipmi0': '' })
    board.run('timer-enable ipmi_watchdog')
    board.boot('clean')
    expect(board.calls()).toContain('modprobe ipmi_watchdog panic_wdt_timeout=10')
  })
})

describe('the check of the hardware timer at boot', () => {
  function enabled(files: Record<string, string> = {}): TimerBoard {
    const board = new TimerBoard()
    board.run('timer-enable')
    board.write(files)
    return board
  }

  test.each([
    [{ driver: 'missing' }, 'the module iTCO_wdt could not be loaded', 'softdog'],
    [{ driver: 'no-device' }, 'iTCO_wdt found no timer', 'softdog'],
    [{ driver: 'nowayout' }, 'iTCO_wdt cannot be stopped', 'softdog'],
    [{ answer: 'does not accept 10 s' }, 'iTCO_wdt does not accept 10 s', 'softdog'],
    [{ preloaded: 'softdog' }, '/dev/watchdog belongs to softdog', 'softdog'],
    [CLUSTER, 'the node has joined a cluster', 'softdog'],
    [{ driver: 'missing', 'etc/default/pve-ha-manager': 'WATCHDOG_MODULE=iTCO_wdt' }, 'the module', 'softdog'],
    [{ driver: 'missing', 'etc/default/pve-ha-manager': 'WATCHDOG_MODULE="hpwdt"' }, 'the module', 'hpwdt'],
  ])('with %j, watchdog-mux gets another device and the node reports why', (files, problem, owner) => {
    const board = enabled(files)
    expect(board.boot('clean')).toContain(`hardware timer: fell back to softdog: ${problem}`)
    expect(board.owner()).toBe(owner)
    expect(board.calls().includes('open')).toBe('answer' in files)
    expect(board.run('timer')).toContain(`state fallback\nproblem ${problem}`)
  })

  test.each([
    ['cannot be unloaded', { driver: 'stuck', answer: 'does not accept 10 s' }],
    ['cannot stop its timer', { answer: 'cannot be stopped' }],
    ['hangs once its timer is started', { answer: '' }],
  ])('a driver that %s is turned off, and the node reboots once', (_, files) => {
    const board = enabled(files)
    board.boot('clean')
    expect(board.calls().slice(-2)).toEqual(['disable timer', 'reboot'])
    board.boot('clean')
    expect([board.owner(), ...board.calls()]).toEqual(['softdog'])
    expect(board.run('timer')).toContain('state braked')
  })

  test('a watchdog that was disarmed for good stays disarmed', () => {
    const board = enabled(MASKED)
    board.boot('unclean')
    expect(board.calls()).toEqual(['enable timer'])
    expect(board.run('timer')).toContain('state disarmed\nha no\npanic 0')
  })

  test('the third unclean boot in a short time turns the timer off, even with invalid settings', () => {
    const board = proved({ 'etc/default/proxmox-watchdog-node': 'NO SUCH = setting' })
    board.boot('unclean')
    board.boot('unclean')
    expect(board.owner()).toBe('iTCO_wdt')
    expect(board.boot('unclean')).toContain('hardware timer: turned off after 3 unclean boots in a short time')
    expect(board.owner()).toBe('softdog')
    expect(board.run('timer')).toMatch(/state braked\n.*\nha no\npanic 0\ntest/)
  })

  test.each([
    [3599, 'softdog'],
    [3600, 'iTCO_wdt'],
  ])('resets that are %i s apart leave the node on %s', (uptime, owner) => {
    const board = enabled()
    for (let reset = 0; reset < 3; reset++) {
      board.write({ 'proc/uptime': `${uptime}.00 0` })
      board.run('refresh')
      board.boot('unclean')
    }
    expect(board.owner()).toBe(owner)
  })

  test.each([
    ['reset', 'unclean', 'last-boot reset'],
    ['ok', 'unclean', 'last-boot unclean'],
    ['reset', 'clean', 'driver iTCO_wdt'],
  ] as const)('the boot status `%s` after an end that was %s gives `%s`', (answer, end, line) => {
    const board = enabled({ answer })
    expect(board.boot(end).includes('hardware timer: reset the node (iTCO_wdt)')).toBe(line === 'last-boot reset')
    expect(board.run('timer').split('\n').at(-1)).toBe(line)
  })
})

describe('the test of the hardware timer', () => {
  test('a reset in time is a proof, and the guests that ran start again, once', () => {
    const board = proved(CLUSTER)
    expect(board.run('timer')).toMatch(/state active\n.*proof \d+ 10\ntest first passed$/s)
    board.calls()
    for (const command of ['timer-guests', 'timer-guests', 'timer-test first']) board.run(command)
    expect(board.calls()).toEqual(['pvesh --nooutput create /nodes/localhost/startall --force 1 --vms 100,102,200'])
  })

  test.each([
    ['10', 'unclean', 'passed', 'iTCO_wdt'],
    ['61\nended', 'clean', 'failed iTCO_wdt did not reset', 'softdog'],
    ['', 'unclean', 'interrupted', 'softdog'],
  ] as const)(
    'a reset that may have been a power cut is repeated, and after %j and an end that was %s the test has %s',
    (seconds, end, result, owner) => {
      const board = inTrial(CLUSTER)
      board.write({ [SECONDS]: '12' })
      board.boot('unclean')
      expect(board.run('timer')).toMatch(/driver iTCO_wdt\ntest first running$/)
      expect([board.trialIsDue(), board.read(SECONDS)]).toEqual([true, ''])
      board.write({ [SECONDS]: seconds })
      board.boot(end)
      expect(board.run('timer')).toContain(`test first ${result}`)
      expect([board.owner(), board.trialIsDue()]).toEqual([owner, false])
    },
  )

  test('a reset in an earlier test does not count for the next one', () => {
    const board = new TimerBoard()
    for (const id of ['first', 'second']) {
      board.run(`timer-test ${id}`)
      board.boot('clean')
      board.write({ [SECONDS]: '12' })
      board.boot('unclean')
      expect(board.run('timer')).toContain(`test ${id} running`)
      board.boot('clean')
    }
  })

  test.each([
    ['30\n\0\0\0', 'unclean', 'passed'],
    ['31\n', 'unclean', 'failed iTCO_wdt took 31 s'],
    ['61\nended\n', 'clean', 'failed iTCO_wdt did not reset'],
    ['61\nended\n', 'unclean', 'failed iTCO_wdt did not reset'],
    ['12\nended\n', 'unclean', 'interrupted'],
    ['12\n', 'clean', 'interrupted'],
    ['2\n', 'unclean', 'interrupted'],
    ['', 'unclean', 'interrupted'],
  ] as const)('a retest that counted %j and whose end was %s has %s', (seconds, end, result) => {
    const board = proved(CLUSTER)
    board.run('timer-test second')
    board.boot('clean')
    board.write({ [SECONDS]: seconds })
    board.boot(end)
    const facts = board.run('timer')
    expect(facts).toContain(`test second ${result}`)
    expect([board.owner(), facts.includes('proof')]).toEqual(
      result === 'passed' ? ['iTCO_wdt', true] : ['softdog', false],
    )
    expect(board.trialIsDue()).toBe(false)
  })

  test.each([
    ['a power cut', {}, 'unclean', 'interrupted'],
    ['a failed check', { driver: 'missing' }, 'clean', 'failed the module'],
  ] as const)('%s before the trial ends the test, and that boot goes on with softdog', (_, files, end, result) => {
    const board = new TimerBoard({ ...CLUSTER, ...files })
    board.run('timer-test first')
    board.boot(end)
    expect(board.run('timer')).toContain(`state off\nha yes\npanic 0\ntest first ${result}`)
    expect([board.owner(), board.trialIsDue()]).toEqual(['softdog', false])
  })

  test('a second test is refused, and turning the timer off cancels the first', () => {
    const board = new TimerBoard()
    board.run('timer-test first')
    expect(board.run('timer-test second', 1)).toMatch(/^refused testing/)
    expect(board.run('timer-disable')).toContain('test first interrupted')
    board.boot('clean')
    expect([board.owner(), board.trialIsDue()]).toEqual(['softdog', false])
  })

  test('a test that cannot reboot leaves the timer off', () => {
    const board = new TimerBoard({ ...CLUSTER, inhibited: '' })
    expect(board.run('timer-test first', 1)).toMatch(/^refused failed/)
    expect(board.run('timer')).toMatch(/state off\nha yes\npanic 0$/)
  })

  test('the trial suspends watchdog-mux until its deadline, and then resumes it', async () => {
    const board = inTrial()
    expect(board.trialIsDue()).toBe(true)
    await board.startMux()
    board.run('timer-trial')
    expect([board.read('mux-was'), board.muxIsSuspended()]).toEqual(['T', false])
    board.boot('clean')
    expect(board.run('timer')).toContain('test first failed iTCO_wdt did not reset the node within 60 s')
  })

  test('the trial never suspends watchdog-mux while HA holds its watchdog', async () => {
    const board = inTrial()
    await board.startMux()
    board.write({ 'run/watchdog-mux.active': '' })
    board.run('timer-trial', 1)
    expect([board.read('mux-was'), board.read(SECONDS)]).toEqual(['S', ''])
  })
})
