import { readFileSync } from 'node:fs'

export type CpuSeconds = { readonly self: number; readonly children: number }

/** /proc reports CPU time in hundredths of a second (USER_HZ), regardless of the kernel's tick rate. */
const TICKS_PER_SECOND = 100

/** Returns the CPU seconds used by a process and its reaped children, from fields 14 to 17 of proc_pid_stat(5). */
export function readCpuSeconds(pid = process.pid): CpuSeconds {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const fields = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number)
  const [user = 0, system = 0, childUser = 0, childSystem = 0] = fields.slice(11, 15)
  return { self: (user + system) / TICKS_PER_SECOND, children: (childUser + childSystem) / TICKS_PER_SECOND }
}

/** Returns the CPU seconds that this process and its children spent on `task`. */
export async function measureCpuSeconds(task: () => Promise<unknown>): Promise<CpuSeconds> {
  const before = readCpuSeconds()
  await task()
  const after = readCpuSeconds()
  return { self: after.self - before.self, children: after.children - before.children }
}

/**
 * Returns the CPU time that this process spent on `task`, in milliseconds. The result is more precise than that of
 * `measureCpuSeconds`, but excludes child processes.
 */
export async function measureCpuMs(task: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage()
  await task()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1_000
}
