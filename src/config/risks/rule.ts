import type { Risk } from '../../core/risk-catalog/risk.ts'
import type { ButtonFacts } from '../../ports/notifier.ts'
import type { ChannelConfiguration } from '../alerting.ts'
import type { Configuration } from '../configuration.ts'
import type { Revealable } from '../secret.ts'

/** Facts about the machine that the watchdog runs on. Unknown facts are omitted. */
export type MachineFacts = {
  /** The addresses of this machine's network interfaces. */
  readonly ownAddresses?: readonly string[]
  readonly hostName?: string
  /** Whether this machine is a container or a VM. Undefined if it appears to be a physical machine. */
  readonly guest?: 'container' | 'virtual machine'
  /** Whether this is the container image, running in UTC because nothing has set its time zone. */
  readonly lacksTimeZone?: boolean
  readonly lacksSudo?: boolean
  /** The guest from `runsIn`, if the watchdog has looked for it in its clusters and not found it. */
  readonly unmatchedRunsIn?: string
  /** The address of the default gateway, or `none` if there is no gateway. */
  readonly gateway?: string
  /** Returns the permission bits of a file, or undefined if they cannot be read. */
  readonly getFileMode?: (file: string) => number | undefined
  /** Returns true if a file does not exist, and false if it exists or its status is unknown. */
  readonly isMissing?: (file: string) => boolean
  /** Reports whether the service user may read a file. Returns undefined if there is no such user. */
  readonly canServiceUserRead?: (file: string) => boolean | undefined
  /** Returns a problem if the service's environment file contains something that systemd ignores. */
  readonly findEnvironmentFileProblem?: () => { readonly file: string; readonly message: string } | undefined
  /** If true, the checks may read the values of secrets, including those stored in files. */
  readonly revealSecrets?: boolean
  /** Returns the error in a channel URL, if any. It is only called if `revealSecrets` is set. */
  readonly findUrlProblem?: (url: Revealable) => string | undefined
  /** Says why a channel cannot have its buttons. It is only called if `revealSecrets` is set. */
  readonly findButtonProblem?: (channel: ChannelConfiguration) => string | undefined
  /** Says how the presses of a channel travel. It is only called if `revealSecrets` is set. */
  readonly inspectButtons?: (channel: ChannelConfiguration) => ButtonFacts
  /** Returns the settings encoded in a channel URL, or undefined if the URL is invalid. */
  readonly parseUrlSettings?: (url: Revealable) => unknown
}

export type RiskRule = (configuration: Configuration, machine: MachineFacts) => readonly Risk[]

/** Returns every configured component that has its own settings, with the name to use in messages. */
export function configuredComponents({
  powerDevices,
  images,
  alerting,
  proxmox,
  pbs,
  ups,
  http,
}: Configuration): readonly { name: string; settings: unknown; driver?: string }[] {
  const { channels, heartbeats, hooks, relay, expectations } = alerting
  return [
    ...powerDevices,
    ...channels,
    ...heartbeats,
    ...(images?.registries ?? []).map((settings) => ({ name: `the registry ${settings.registry}`, settings })),
    ...(images?.repositories ?? []).map((settings) => ({ name: `the repository ${settings.url}`, settings })),
    ...(hooks === undefined ? [] : [{ name: 'hooks', settings: hooks }]),
    ...(relay === undefined ? [] : [{ name: 'relay', settings: relay }]),
    ...(http.proxy === undefined ? [] : [{ name: 'http.proxy', settings: http.proxy }]),
    ...(http.openId === undefined ? [] : [{ name: 'http.openId', settings: http.openId }]),
    ...expectations.map(({ name, ...settings }) => ({ name, settings })),
    ...pbs.map(({ name, ...settings }) => ({ name: `the Backup Server ${name}`, settings })),
    ...proxmox.map(({ cluster, auth, ...settings }) => {
      // Rename the credentials to `token` or `login`, because messages must use the same key names as the configuration
      // file.
      const credentials = auth.kind === 'token' ? { token: auth } : { login: auth }
      return { name: `the Proxmox cluster ${cluster}`, settings: { ...settings, ...credentials } }
    }),
    ...(ups?.units ?? []).map(({ name, ...settings }) => ({ name: `the UPS ${name}`, settings })),
  ]
}
