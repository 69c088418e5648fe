import { parseJsonObject } from '../../json.ts'

export type OldAction = { readonly key?: string; readonly what?: string }
export type OldActionHost = { readonly host: string; readonly haRelease?: object }

/** The fields of a key, in its order. */
const KEY_FIELDS = [
  ...['do', 'host', 'node', 'guest', 'target', 'enable', 'kernel', 'fallback'],
  ...['seconds', 'pulse', 'method', 'services', 'sid', 'set', 'flags', 'force'],
]

/** The descriptions that were stored without a key up to 0.2.0. A named group is a further field of the action. */
const DESCRIPTIONS: readonly (readonly [RegExp, { readonly do: string; readonly [field: string]: unknown }])[] = [
  [/^put .+ into HA maintenance$/, { do: 'maintenance', enable: true }],
  [/^take .+ out of HA maintenance$/, { do: 'maintenance', enable: false }],
  [/^upgrade the packages of /, { do: 'upgrade' }],
  [/^set .+ to boot kernel (?<kernel>\S+) once, and (?<fallback>\S+) by default$/, { do: 'try-kernel' }],
  [/^make the new kernel the default on /, { do: 'end-trial' }],
  [/^reboot .+ and let its hardware timer reset it$/, { do: 'timer-test' }],
  [/^reboot /, { do: 'reboot' }],
  [/^keep the CPUs of .+ \(round (?<pulse>\d+)\)$/, { do: 'load', seconds: 60 }],
  [/^sync the file systems of /, { do: 'sync' }],
  [/^(?:disarm HA|set .+ to ignored) in cluster /, { do: 'quiet-ha' }],
  [/^arm HA in cluster /, { do: 'arm-ha' }],
  [/^set Ceph's noout in cluster /, { do: 'ceph-flags', set: true, flags: ['noout'] }],
  [/^clear Ceph's noout in cluster /, { do: 'ceph-flags', set: false, flags: ['noout'] }],
  [/^shut down (?<guest>\S+) on (?<node>\S+), and force it off /, { do: 'stop-guest' }],
  [/^start (?<guest>\S+) on (?<node>\S+)$/, { do: 'start-guest' }],
  [/^migrate (?<guest>\S+) from (?<node>\S+) to (?<target>\S+)$/, { do: 'migrate-guest' }],
]

/** Returns the key of the last action of a run. That of an unknown description matches no action. */
export function toActionKey({ key, what = '' }: OldAction, host: OldActionHost | undefined): string {
  if (key === undefined) return JSON.stringify({ ...readDescription(what, host), host: host?.host }, KEY_FIELDS)
  // The key of a maintenance also named the host's node, which its description does not.
  const { target: _, ...action } = parseJsonObject(key) ?? {}
  return action.do === 'maintenance' ? JSON.stringify(action) : key
}

function readDescription(what: string, host: OldActionHost | undefined): object {
  for (const [pattern, action] of DESCRIPTIONS) {
    const match = pattern.exec(what)
    if (match === null) continue
    const { pulse, ...names } = match.groups ?? {}
    // The method is stored before HA is disarmed, and stays until HA is armed again.
    const release = action.do === 'quiet-ha' || action.do === 'arm-ha' ? host?.haRelease : undefined
    return { ...action, ...names, ...release, pulse: pulse && Number(pulse) }
  }
  return {}
}
