import type { Configuration } from '../configuration.ts'
import type { Revealable } from '../secret.ts'

/** Something that works as configured and may hurt all the same. */
export type Risk = {
  readonly code: RiskCode
  /** What is the case. */
  readonly sentence: string
  /** What to do about it. */
  readonly remedy: string
}

export const RISK_CODES = [
  'no-hosts',
  'nothing-to-cycle',
  'acting-untold',
  'one-channel',
  'nobody-outside',
  'critical-to-nobody',
  'channel-unused',
  'channel-url',
  'never-recovered',
  'no-reference',
  'reference-is-host',
  'runs-here',
  'carrier-unknown',
  'no-way-back',
  'no-way-down',
  'etcd-open',
  'plan-needs-etcd',
  'power-failure-watched',
  'single-probe',
  'kernel-only',
  'shared-address',
  'names-alike',
  'address-mistyped',
  'quick-to-cut',
  'boot-grace-short',
  'off-hold-short',
  'day-limit-first',
  'tls-unverified',
  'secret-in-clear',
  'api-open',
  'secret-missing',
  'secret-unusable',
  'secret-blank',
  'secret-readable',
  'file-writable',
  'file-out-of-reach',
  'state-out-of-reach',
  'environment-passed-over',
] as const
export type RiskCode = (typeof RISK_CODES)[number]

/** What was found out about this machine; anything not known is left out. */
export type Surroundings = {
  /** Addresses of this machine's interfaces. */
  readonly ownAddresses?: readonly string[]
  readonly hostName?: string
  /** What kind of guest this machine is; undefined where it seems to be none. */
  readonly guest?: 'container' | 'virtual machine'
  /** The address of the default gateway; `none` where there is none. */
  readonly gateway?: string
  /** Permission bits of a file; undefined where it cannot be looked at. */
  readonly fileMode?: (file: string) => number | undefined
  /** Whether the user of the service may read a file; undefined where there is none. */
  readonly serviceMayRead?: (file: string) => boolean | undefined
  /** What systemd does not take of the environment file of the service. */
  readonly environmentTrouble?: () => { readonly file: string; readonly words: string } | undefined
  /** Whether the secrets can be revealed is looked at only where this says so: it reads their files. */
  readonly revealSecrets?: boolean
  /** What is wrong with the URL of a channel that is written as one; only asked where secrets are revealed. */
  readonly troubleWithUrl?: (url: Revealable) => string | undefined
  /** The settings that such a URL stands for; undefined where it stands for none. */
  readonly settingsOfUrl?: (url: Revealable) => unknown
}

export type RiskRule = (configuration: Configuration, surroundings: Surroundings) => readonly Risk[]

/** `a, b and c`, cut short where there are many. */
export function enumerate(names: readonly string[]): string {
  const shown = names.length > 6 ? [...names.slice(0, 5), `${names.length - 5} more`] : names
  return shown.length < 2 ? (shown[0] ?? '') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`
}

/** Everything that is configured with settings of its own, by the name that people know it by. */
export function configured({
  powerDevices,
  images,
  alerting,
  proxmox,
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
    ...proxmox.map(({ cluster, auth, ...settings }) => {
      // As it is called in the file.
      const given = auth.kind === 'token' ? { token: auth } : { login: auth }
      return { name: `the Proxmox cluster ${cluster}`, settings: { ...settings, ...given } }
    }),
    ...(ups?.units ?? []).map(({ name, ...settings }) => ({ name: `the UPS ${name}`, settings })),
  ]
}
