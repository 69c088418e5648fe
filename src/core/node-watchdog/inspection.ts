/**
 * The watchdog state of a node, as reported by the inspection script. The script runs on the node and never opens a
 * watchdog device.
 */
export type NodeWatchdogFacts = {
  /**
   * Whether the inspection script ran as root, which is required to see which processes hold a watchdog device open.
   */
  readonly root: boolean
  /** Whether /run/watchdog-mux.active exists, which is the case while watchdog-mux has clients. */
  readonly marker: boolean
  /** Whether /dev/watchdog or /dev/watchdogN exists. The device is not opened. */
  readonly deviceNode: boolean
  /** The processes that hold a watchdog device open. */
  readonly holders: readonly DeviceHolder[]
  readonly devices: readonly NodeWatchdogDevice[]
  /** The loaded watchdog kernel modules and their relevant parameters. */
  readonly modules: readonly WatchdogModule[]
  readonly units: Readonly<Partial<Record<WatchdogUnit, UnitState>>>
  /** The value of WATCHDOG_MODULE in /etc/default/pve-ha-manager. */
  readonly configuredModule?: string
  readonly haManagerVersion?: string
  /** Whether the node package would restore a lost address or reset a hung network card, and not only log it. */
  readonly hasNetworkRescue?: boolean
}

export type DeviceHolder = { readonly device: string; readonly pid: number; readonly command: string }

/**
 * A watchdog device listed in /sys/class/watchdog. Fields that the driver does not report are omitted. The
 * ipmi_watchdog driver does not appear in that directory.
 */
export type NodeWatchdogDevice = {
  readonly name: string
  readonly identity?: string
  readonly timeoutS?: number
  readonly state?: string
  /** Whether the device cannot be stopped once it has been opened. */
  readonly nowayout?: boolean
}
export type WatchdogModule = { readonly name: string; readonly parameters: Readonly<Record<string, string>> }

export const WATCHDOG_UNITS = ['watchdog-mux', 'pve-ha-lrm', 'pve-ha-crm'] as const
export type WatchdogUnit = (typeof WATCHDOG_UNITS)[number]
export type UnitState = { readonly enabled: string; readonly activeState: string; readonly pid: number }

export const INSPECTION_HEADER = 'proxmox-watchdog inside 1'
export const INSPECTION_FOOTER = 'end'

/**
 * Parses the output of the inspection script. Returns undefined if the output is truncated or comes from another
 * program.
 */
export function parseInspection(text: string): NodeWatchdogFacts | undefined {
  const lines = text.split('\n').map((line) => line.trimEnd())
  const start = lines.indexOf(INSPECTION_HEADER)
  const end = lines.indexOf(INSPECTION_FOOTER, start)
  if (start < 0 || end < 0) return undefined
  const entries = lines.slice(start + 1, end).map((line) => {
    const [key = '', ...words] = line.split(' ')
    return { key, words }
  })
  const allValues = (key: string) => entries.filter((entry) => entry.key === key).map(({ words }) => words)
  const firstValue = (key: string) => allValues(key)[0]?.join(' ')
  const rescue = firstValue('rescue')
  return {
    root: firstValue('uid') === '0',
    marker: firstValue('marker') === 'yes',
    deviceNode: firstValue('node') === 'yes',
    holders: allValues('holder').flatMap(([device = '', pid = '', ...command]) =>
      /^\d+$/.test(pid) ? [{ device, pid: Number(pid), command: command.join(' ') }] : [],
    ),
    devices: parseWatchdogDevices(allValues('device')),
    modules: parseWatchdogModules(allValues('module'), allValues('parameter')),
    units: Object.fromEntries(
      allValues('unit').flatMap(([name = '', enabled = '', activeState = '', pid = '0']) =>
        isWatchdogUnit(name) ? [[name, { enabled, activeState, pid: Number(pid) || 0 }]] : [],
      ),
    ),
    ...optionalField('configuredModule', firstValue('configured')),
    ...optionalField('haManagerVersion', firstValue('manager')),
    ...optionalField('hasNetworkRescue', rescue === undefined ? undefined : rescue !== 'no'),
  }
}

function parseWatchdogDevices(entries: readonly (readonly string[])[]): NodeWatchdogDevice[] {
  const names = [...new Set(entries.map(([name = '']) => name))]
  return names.map((name) => {
    const value = (field: string) =>
      entries
        .find(([device, key]) => device === name && key === field)
        ?.slice(2)
        .join(' ')
    const timeout = Number(value('timeout') ?? Number.NaN)
    const nowayout = value('nowayout')
    return {
      name,
      ...optionalField('identity', value('identity')),
      ...optionalField('timeoutS', Number.isFinite(timeout) ? timeout : undefined),
      ...optionalField('state', value('state')),
      ...optionalField('nowayout', nowayout === undefined ? undefined : nowayout !== '0'),
    }
  })
}

function parseWatchdogModules(
  modules: readonly (readonly string[])[],
  parameters: readonly (readonly string[])[],
): WatchdogModule[] {
  return modules.map(([name = '']) => ({
    name,
    parameters: Object.fromEntries(
      parameters.filter(([moduleName]) => moduleName === name).map(([, key = '', ...value]) => [key, value.join(' ')]),
    ),
  }))
}

function isWatchdogUnit(name: string): name is WatchdogUnit {
  return (WATCHDOG_UNITS as readonly string[]).includes(name)
}

function optionalField<K extends string, T>(key: K, value: T | undefined): { readonly [key in K]?: T } {
  return (value === undefined || value === '' ? {} : { [key]: value }) as { readonly [key in K]?: T }
}

/**
 * Reports whether the process that holds the device is watchdog-mux. It compares the kernel's process name, which is
 * truncated to 15 characters.
 */
export function isWatchdogMux({ command }: DeviceHolder): boolean {
  return command === 'watchdog-mux'
}
