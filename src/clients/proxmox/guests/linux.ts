import { failure } from '../../../core/result.ts'
import type { GuestBoot, GuestInspection } from '../../../core/state/features/guests.ts'
import type { VmOutcome } from '../../../ports/vms.ts'
import { sanitizeText } from '../api/errors.ts'
import type { GuestAgent } from './agent.ts'

// This file reads state and runs scripts in a Linux guest. It is tested against Debian's kernel in
// test/peers/guest-watchdog.test.ts.

const WATCHDOG_SYSFS_DIR = '/sys/class/watchdog'
/**
 * The devices to search for the emulated i6300esb watchdog. It is not always `watchdog0`, because softdog or the q35
 * chipset's watchdog may be registered first.
 */
const WATCHDOG_DEVICE_NAMES = ['watchdog0', 'watchdog1', 'watchdog2']
/** The WDIOF_CARDRESET bit in `bootstatus`. */
const WDIOF_CARDRESET = 32
/** The `max_timeout` of the i6300esb driver. */
const MAX_TIMEOUT_S = 2046
const MAX_LISTED_ITEMS = 8

export async function readGuestBootInfo(agent: GuestAgent, previousBoot?: GuestBoot): Promise<VmOutcome<GuestBoot>> {
  const bootIdFile = await agent.read('/proc/sys/kernel/random/boot_id')
  if (!bootIdFile.ok) return bootIdFile
  const id = bootIdFile.value ?? ''
  if (!/^[0-9a-f-]{36}$/.test(id)) return failure('agent-error', 'The guest does not run Linux.')
  const timer =
    previousBoot?.id === id && previousBoot.timer
      ? ({ ok: true, value: previousBoot.timer } as const)
      : await findWatchdogDevice(agent)
  if (!timer.ok) return timer
  if (timer.value === undefined) return { ok: true, value: { id } }
  const state = await agent.read(`${WATCHDOG_SYSFS_DIR}/${timer.value.name}/state`)
  return state.ok ? { ok: true, value: { id, timer: { ...timer.value, isActive: state.value === 'active' } } } : state
}

type WatchdogDeviceInfo = Omit<NonNullable<GuestBoot['timer']>, 'isActive'>

async function findWatchdogDevice(agent: GuestAgent): Promise<VmOutcome<WatchdogDeviceInfo | undefined>> {
  for (const name of WATCHDOG_DEVICE_NAMES) {
    const identity = await agent.read(`${WATCHDOG_SYSFS_DIR}/${name}/identity`)
    if (!identity.ok) return identity
    if (identity.value?.startsWith('i6300ESB')) return readWatchdogDevice(agent, name)
    if (identity.value !== undefined) continue
    const devFile = await agent.read(`${WATCHDOG_SYSFS_DIR}/${name}/dev`)
    if (!devFile.ok) return devFile
    if (devFile.value === undefined) break
    return failure('agent-error', 'The guest’s kernel does not expose the watchdog state (CONFIG_WATCHDOG_SYSFS).')
  }
  return { ok: true, value: undefined }
}

async function readWatchdogDevice(agent: GuestAgent, name: string): Promise<VmOutcome<WatchdogDeviceInfo>> {
  const status = await agent.read(`${WATCHDOG_SYSFS_DIR}/${name}/bootstatus`)
  if (!status.ok) return status
  const timeout = await agent.read(`${WATCHDOG_SYSFS_DIR}/${name}/timeout`)
  if (!timeout.ok) return timeout
  const timeoutS = Number(timeout.value)
  if (!Number.isInteger(timeoutS) || timeoutS < 1 || timeoutS > MAX_TIMEOUT_S) {
    return failure('agent-error', 'The guest reports an invalid watchdog timeout.')
  }
  return { ok: true, value: { name, timeoutS, causedBoot: (Number(status.value) & WDIOF_CARDRESET) !== 0 } }
}

/** This script is read-only. In particular, it never opens the watchdog device, which would start the timer. */
export const INSPECT_SCRIPT = String.raw`echo "kernel $(uname -r)"
if [ -d /sys/module/i6300esb ]; then echo 'module loaded'
elif grep -qs '/i6300esb\.ko' "/lib/modules/$(uname -r)/modules.dep"; then echo 'module available'
else echo 'module missing'; fi
grep -lsE '^[[:space:]]*(blacklist|install)[[:space:]]+i6300esb([[:space:]]|$)' \
  /etc/modprobe.d/*.conf /run/modprobe.d/*.conf /lib/modprobe.d/*.conf </dev/null | sed 's/^/blacklist /'
# shellcheck disable=SC2012
ls -l /proc/[0-9]*/fd 2>/dev/null |
  awk -F/ '/^\/proc\// { pid = $3 } / -> \/dev\/watchdog[0-9]*$/ { print pid, $NF }' |
  while read -r pid timer; do echo "feeder $timer $(cat "/proc/$pid/comm")"; done`

export function parseGuestInspection(output: string): GuestInspection | undefined {
  const lines = output.split('\n')
  const getValues = (key: string) =>
    lines
      .flatMap((line) => (line.startsWith(`${key} `) ? [sanitizeText(line.slice(key.length))] : []))
      .slice(0, MAX_LISTED_ITEMS)
  const [kernel] = getValues('kernel')
  const module = (['loaded', 'available', 'missing'] as const).find((state) => state === getValues('module')[0])
  if (kernel === undefined || module === undefined) return undefined
  const feeders = getValues('feeder').map((value) => {
    const [timer = '', ...program] = value.split(' ')
    return { timer: timer === 'watchdog' ? 'watchdog0' : timer, program: program.join(' ') }
  })
  return { kernel, module, blacklists: getValues('blacklist'), feeders }
}

/**
 * Returns a script that crashes the guest's kernel. The script first unloads kdump and sets `kernel.panic` to
 * `fallbackS` until the next boot. Otherwise, kdump or a short panic timeout could restart the guest before its
 * watchdog does. The crash is delayed by 2 s so that the guest agent can report the script's exit code.
 */
export function buildKernelPanicScript(fallbackS: number): string {
  return `set -e
[ -w /proc/sysrq-trigger ] || { echo '/proc/sysrq-trigger is not writable' >&2; exit 1; }
if grep -qsx 1 /sys/kernel/kexec_crash_loaded; then kexec -p -u || kexec -s -p -u; fi
echo ${fallbackS} >/proc/sys/kernel/panic
sync
(sleep 2; sync; echo c >/proc/sysrq-trigger) </dev/null >/dev/null 2>&1 &`
}
