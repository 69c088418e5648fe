import { describe, expect, onTestFinished, test } from 'vitest'
import { cannotBoot } from '../debian.ts'
import { missingPeers } from '../find-peer.ts'
import { missingQemu } from '../qemu.ts'
import { TimerNode } from './timer-node.ts'
import { createWdatBoard } from './wdat.ts'

const reason = process.env.HARDWARE_TIMER
  ? (cannotBoot('apt-get') ?? missingPeers('mke2fs') ?? missingQemu)
  : 'they take minutes; set HARDWARE_TIMER=1'
if (reason) console.warn(`skipped: hardware timers in QEMU: ${reason}`)

const NAME = 'proxmox-watchdog-node'
const BOARDS = {
  iTCO_wdt: ['-machine', 'q35', '-global', 'ICH9-LPC.noreboot=false'],
  i6300esb: ['-device', 'i6300esb'],
  ipmi_watchdog: ['-device', 'ipmi-bmc-sim,id=bmc', '-device', 'isa-ipmi-kcs,bmc=bmc'],
}
const CHIPSETS = ['iTCO_wdt', 'i6300esb'] as const
const PANIC = 'echo c >/proc/sysrq-trigger'
/** The kernel spins forever with interrupts off, so only hardware can reset it. */
const FREEZE = `echo 0 >/proc/sys/kernel/panic; ${PANIC}`
/** Stops watchdog-mux once it has opened the device. If it were stopped earlier, no timer would run. */
const STALL =
  'until [ -S /run/watchdog-mux.sock ]; do sleep 1; done; sleep 5; systemctl kill -s STOP watchdog-mux; sleep 999'
const REBOOT = 'systemctl reboot'
const WATCHDOG = 'cat /sys/class/watchdog/watchdog0/identity /sys/class/watchdog/watchdog0/state'
const SOFTDOG = 'Software Watchdog\nactive'
const SETTINGS = `find /etc /run/systemd/system.conf.d -type f -exec md5sum {} + 2>/dev/null | grep -v ${NAME}$ | sort | md5sum
  find /etc -name '*-timer.service' -o -name '*-trial.service'; cat /proc/sys/kernel/panic; systemctl show -p RebootWatchdogUSec`

async function install(board: readonly string[]) {
  const node = new TimerNode()
  onTestFinished(() => node.stop())
  await node.install(board)
  return node
}

describe.skipIf(reason)('hardware timers in QEMU', { timeout: 3_600_000 }, () => {
  test.each([...CHIPSETS, 'ipmi_watchdog'] as const)(
    '%s passes its test, resets a frozen kernel, spares a long shutdown, and goes away with the package',
    async (driver) => {
      const node = await install(BOARDS[driver])
      const before = await node.run(SETTINGS)
      expect(await node.run(`${NAME} timer`)).toMatch(new RegExp(`^found ${driver} .*\nstate off\n`))
      expect(await node.run(`test -d /sys/module/${driver} || ${WATCHDOG}`)).toBe(SOFTDOG)

      // None of these emulated timers reports its resets, so the trial runs twice.
      expect(await node.restartWith(`: >/var/log/story; ${NAME} timer-test first`)).toMatchObject({ boots: 3 })
      expect(await node.run(`${NAME} timer`)).toMatch(/state active\n.*proof \d+ \d+\ntest first passed$/s)
      expect(await node.run('cat /var/log/story')).toBe('stopall\nHA\nstartall\nstartall --force 1 --vms 100')

      await node.restartWith(FREEZE)
      expect(await node.run(`${NAME} timer`)).toMatch(/state active\n.*last-boot unclean$/s)

      // Guests stop before watchdog-mux does, and the hook runs when only systemd is left.
      await node.run(`sed -i '1a case $3 in */stopall) sleep 25 ;; esac' /usr/bin/pvesh
        mkdir -p /usr/lib/systemd/system-shutdown; cd /usr/lib/systemd/system-shutdown
        printf '#!/bin/sh\\nsleep 25; echo survived >/dev/console' >slow; chmod +x slow`)
      const { console } = await node.restartWith(REBOOT)
      expect(console).toContain('survived')
      expect(console).not.toMatch(/did not stop|not stopping watchdog/)

      const mux = 'systemctl show -p MainPID watchdog-mux; ls /sys/module | md5sum'
      const running = await node.run(`sed -i 2d /usr/bin/pvesh; rm /usr/lib/systemd/system-shutdown/slow; ${mux}`)
      expect(await node.run(`dpkg --remove ${NAME} >/dev/null; ${mux}`)).toBe(running)
      await node.restartWith(REBOOT)
      expect(await node.run(WATCHDOG)).toBe(SOFTDOG)
      expect(await node.run(SETTINGS)).toBe(before)
    },
  )

  test('a WDAT timer passes its test', async () => {
    const node = await install(createWdatBoard({ canStop: true }))
    await node.restartWith(`${NAME} timer-test first`)
    expect(await node.run(`${NAME} timer`)).toMatch(/^found wdat_wdt .*state active\n.*test first passed$/s)
  })

  test('a WDAT timer that cannot be stopped is turned off before HA and the guests start', async () => {
    const node = await install(createWdatBoard({ canStop: false }))
    await node.run(`${NAME} timer-enable`)
    expect(await node.restartWith(`: >/var/log/story; ${REBOOT}`)).toMatchObject({ boots: 2 })
    expect(await node.run(`sleep 25; ${WATCHDOG}`)).toBe(SOFTDOG)
    expect(await node.run(`${NAME} timer`)).toContain('state braked\nproblem turned off: wdat_wdt cannot be stopped')
    expect(await node.run('cat /var/log/story')).toBe('stopall\nHA\nstartall')
  })

  test.each(CHIPSETS)('%s never fires: the node reboots itself, and HA starts only on softdog', async (driver) => {
    const node = await install([...BOARDS[driver], '-watchdog-action', 'none'])
    expect(await node.restartWith(`: >/var/log/story; ${NAME} timer-test first`)).toMatchObject({ boots: 2 })
    expect(await node.run(`${NAME} timer`)).toMatch(/state off\n.*test first failed \S+ did not reset the node/s)
    expect(await node.run(WATCHDOG)).toBe(SOFTDOG)
    expect(await node.run('cat /var/log/story')).toBe('stopall\nHA\nstartall\nstartall --force 1 --vms 100')
  })

  test.each(CHIPSETS)('%s: a missing module and nowayout give softdog, and a reset loop ends', async (driver) => {
    const node = await install(BOARDS[driver])
    const module = await node.run(`find /usr/lib/modules -name '${driver}.ko*'`)
    expect(await node.run(`${NAME} timer-enable; mv ${module} /srv/module`)).toContain('state pending')

    // softdog cannot reset a kernel that has panicked.
    expect((await node.restartWith(PANIC)).console).toContain('Rebooting in 30 seconds')
    expect(await node.run(`${NAME} timer`)).toContain(`state fallback\nproblem the module ${driver} could not be`)
    expect(await node.run(WATCHDOG)).toBe(SOFTDOG)

    await node.run(`mv /srv/module ${module}; mkdir -p /etc/modprobe.d
      echo options ${driver} nowayout=1 >/etc/modprobe.d/test.conf`)
    // The TCO timer runs from power-on, so its driver cannot be unloaded, and the node reboots without it.
    const [boots, state] = driver === 'iTCO_wdt' ? [2, 'braked\nproblem turned off:'] : [1, 'fallback\nproblem']
    expect(await node.restartWith(REBOOT)).toMatchObject({ boots })
    expect(await node.run(`${NAME} timer`)).toContain(`state ${state} ${driver} cannot be stopped`)
    expect(await node.run(`test -d /sys/module/${driver} || ${WATCHDOG}`)).toBe(SOFTDOG)

    // From now on, every boot with this driver stalls before HA starts.
    await node.run(`rm /etc/modprobe.d/test.conf; ${NAME} timer-enable
      echo 'ExecStartPre=sh -c "[ ! -d /sys/module/${driver} ] || { ${STALL}; }"' >>/usr/lib/systemd/system/pve-ha-lrm.service`)
    expect(await node.restartWith(REBOOT)).toMatchObject({ boots: 4 })
    expect(await node.run(`${NAME} timer`)).toContain('state braked\nproblem turned off after 3 unclean boots')
    expect(await node.run(`${WATCHDOG} /proc/sys/kernel/panic`)).toBe(`${SOFTDOG}\n0`)
  })
})
