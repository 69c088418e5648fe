import { describe, expect, it } from 'vitest'
import { RecentBootsCollector, splitBoots } from './boots.ts'

const at = (clock: string, says: string) => `Dec 13 ${clock} tower ${says}`
const BEGIN = 'kernel: [    0.000000] Linux version 6.8.12-4-pve'

function newest(lines: Iterable<string>) {
  const boots = new RecentBootsCollector()
  for (const line of lines) boots.addLine(line)
  return boots.boots
}

describe('a log that does not fit in memory', () => {
  it('a huge log is reduced to the start, the old HA lines and the end of its two newest boots', () => {
    function* lines() {
      for (const boot of [1, 2, 3]) {
        yield at('01:00:00', `kernel: Linux version ${boot}`)
        for (let each = 0; each < 50_000; each += 1) {
          yield at('02:00:00', each === 20_000 ? 'pve-ha-lrm[9]: watchdog active' : `app[7]: ${boot} ${each}`)
        }
      }
    }
    const boots = newest(lines())
    expect(boots.map(([first]) => first)).toEqual([2, 3].map((boot) => at('01:00:00', `kernel: Linux version ${boot}`)))
    for (const boot of boots) {
      expect(boot.length).toBeLessThan(13_000)
      expect(boot).toContain(at('02:00:00', 'pve-ha-lrm[9]: watchdog active'))
      expect(boot.at(-1)).toMatch(/ 49999$/)
    }
  })
})

describe('boot boundaries', () => {
  it('a boot starts before the program lines that rsyslog logged ahead of the kernel', () => {
    const before = [at('02:15:00', 'systemd[1]: Reached target reboot.target'), at('02:15:02', 'rsyslogd: exiting')]
    const after = [at('02:16:40', 'systemd-modules-load[300]: Inserted module'), at('02:16:40', BEGIN)]
    for (const split of [splitBoots, newest]) expect(split([...before, ...after])).toEqual([before, after])
  })

  it('a boot keeps its last lines if the machine restarts within a second', () => {
    const before = [at('02:15:00', 'kernel: [  900.1] x'), at('02:15:01', 'a[1]: x'), at('02:15:02', 'b[1]: x')]
    const after = [at('02:15:03', BEGIN)]
    expect(splitBoots([...before, ...after])).toEqual([before, after])
  })

  it('a boot starts where the uptime drops, even if the start of the log is missing', () => {
    const before = [at('02:15:00', 'kernel: [86451.220011] usb 1-1: new device')]
    const after = [at('02:17:00', 'kernel: [   14.000001] vmbr0: port 1 entered forwarding state')]
    expect(splitBoots([...before, ...after])).toEqual([before, after])
  })

  it('a program that logs as kernel does not start a new boot', () => {
    const lines = [at('02:15:00', 'a[1]: x'), at('02:15:01', 'kernel[7]: Linux version 6'), at('02:15:02', 'a[1]: y')]
    expect(splitBoots(lines)).toEqual([lines])
  })
})
