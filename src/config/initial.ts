import { escapeInvisible } from '../core/escape.ts'
import { isRecord } from '../core/json.ts'
import type { ConfigSectionKey } from '../ports/power-device.ts'
import { entryName, isNetworkAddress } from './values.ts'

export type InitialOutlet = {
  readonly outlet: string
  readonly alias?: string
  /** The name of the host that is plugged into this outlet, if known. */
  readonly host?: string
  readonly state?: 'on' | 'off' | 'unknown'
  readonly watts?: number
}

export type InitialDevice = {
  readonly name: string
  readonly driver: string
  readonly section: readonly ConfigSectionKey[]
  readonly model?: string
  /** A sentence that explains how the device numbers its outlets. */
  readonly outletNumberingHint?: string
  readonly outlets: readonly InitialOutlet[]
}

export type InitialConfiguration = {
  readonly devices: readonly InitialDevice[]
  /** The MAC addresses for Wake-on-LAN, keyed by host name. */
  readonly macs?: ReadonlyMap<string, string>
  /** The known IP addresses, keyed by host name. */
  readonly addresses?: Readonly<Record<string, string>>
  /** The address of the default gateway. The watchdog probes it to test its own network connection. */
  readonly gateway?: string
}

/**
 * Renders a `mode: dry-run` configuration with explanatory comments for the discovered devices. The result is valid
 * without editing, because unknown values are commented out. Text from a device is always quoted or placed in a
 * comment.
 */
export function renderInitialConfiguration(initial: InitialConfiguration): string {
  const guesses = initial.devices.flatMap(({ name, outlets }) =>
    outlets.map((outlet) => guessHost(name, outlet, initial)),
  )
  const hostsWithAddress = guesses.filter(({ address }) => address !== undefined)
  const hostsWithoutAddress = guesses.filter(({ address }) => address === undefined)
  return [
    ...headerLines(),
    ...referenceLines(initial.gateway),
    'powerDevices:',
    ...initial.devices.flatMap(powerDeviceLines),
    ...channelLines(),
    'hosts:',
    ...(hostsWithAddress.length === 0
      ? ['  # No hosts are configured yet. Uncomment the lines below and fill in the addresses.']
      : []),
    ...deduplicateNames(hostsWithAddress).flatMap((guess) => hostLines(guess, '  ')),
    ...hostsWithoutAddress.flatMap((guess) => hostLines(guess, '  # ')),
    '  # A machine without a power device is only monitored:',
    '  # - name: NAME',
    '  #   address: ADDRESS',
    '  #   probes: [icmp]',
    '',
  ].join('\n')
}

function headerLines(): string[] {
  return [
    '# yaml-language-server: $schema=./proxmox-watchdog.schema.json',
    '# proxmox-watchdog configuration. Run `proxmox-watchdog config check` to find errors and risks.',
    '# `proxmox-watchdog config schema > proxmox-watchdog.schema.json` enables completion and validation in editors.',
    '',
    '# dry-run only reports the power cycles that would have happened. Once you have verified the outlets',
    '# (`proxmox-watchdog outlets verify HOST`) and run for a night without false alarms, set the mode to act.',
    'mode: dry-run',
    '',
    '# The metrics can be read on this port without a login. 127.0.0.1 allows only local access. Use this',
    '# machine’s address or 0.0.0.0 if browsers, Prometheus or other watchdogs connect from elsewhere.',
    'http: { listen: 127.0.0.1, port: 8000 }',
    '',
    '# Timing and limits. These are the defaults.',
    'rounds: { interval: 30s, failureThreshold: 3 }',
    'recovery:',
    '  offHold: 10m            # how long the power stays off',
    '  bootGrace: 10m          # how long a host may take to boot',
    '  maxCyclesPerOutage: 5   # after this many power cycles, the watchdog gives up and alerts you',
    '',
  ]
}

function referenceLines(gateway: string | undefined): string[] {
  const hasGateway = gateway !== undefined && isNetworkAddress(gateway)
  return [
    '# Reference targets that always respond while the network is healthy. If none is set, a loose cable on this machine makes every host look dead.',
    'references:',
    `  ${hasGateway ? '' : '# '}- { name: gateway, address: ${hasGateway ? JSON.stringify(gateway) : 'ADDRESS'}, probes: [icmp] }`,
    '',
  ]
}

function powerDeviceLines({ name, driver, section, model, outletNumberingHint, outlets }: InitialDevice): string[] {
  const lastOutlet = outlets.at(-1)?.outlet ?? ''
  const outletLines = [
    `    # The outlets found on this device are listed below.${outletNumberingHint === undefined ? '' : ` ${outletNumberingHint}`}`,
    ...outlets.map((outlet) => `    #   ${describeOutlet(outlet)}`),
    '    # List any outlet that must never be switched automatically, or that needs a limit above 150 W:',
    '    # outlets:',
    `    #   - { outlet: ${formatOutletValue(lastOutlet)}, label: NAS, protected: true, maxWatts: 150 }`,
  ]
  return [
    `  - name: ${name}${model === undefined ? '' : `   # ${sanitizeForComment(model)}`}`,
    `    driver: ${driver}`,
    ...section.flatMap(settingLines),
    ...(lastOutlet === '' ? [] : outletLines),
    '',
  ]
}

function settingLines({ key, value, example, comment }: ConfigSectionKey): string[] {
  const isSecret = isRecord(value) && 'env' in value
  const commentText = comment ?? (isSecret ? `or { file: PATH }; do not write the ${key} here` : undefined)
  const commentSuffix = commentText === undefined ? '' : `   # ${commentText}`
  if (value !== undefined)
    return [
      `    ${key}: ${isSecret ? `{ env: ${quoteIfNeeded(String(value.env))} }` : formatInlineYaml(value)}${commentSuffix}`,
    ]
  return example === undefined ? [] : [`    # ${key}: ${example}${commentSuffix}`]
}

/** Formats a value as single-line YAML. */
function formatInlineYaml(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatInlineYaml).join(', ')}]`
  if (!isRecord(value)) return escapeInvisible(JSON.stringify(value))
  const pairs = Object.entries(value).filter(([, item]) => item !== undefined)
  return `{ ${pairs.map(([key, item]) => `${quoteIfNeeded(key)}: ${formatInlineYaml(item)}`).join(', ')} }`
}

function quoteIfNeeded(text: string): string {
  return /^[A-Za-z][\w.]*$/.test(text) ? text : formatInlineYaml(text)
}

function formatOutletValue(outlet: string): string {
  return /^\d{1,5}$/.test(outlet) ? outlet : formatInlineYaml(outlet)
}

/** Returns example notification channels, which are commented out because the user has to choose and configure them. */
function channelLines(): string[] {
  return [
    '# Notification channels, and heartbeats to detect a stopped watchdog (docs/alerting.md). Test with `proxmox-watchdog alerts test`.',
    '# channels:',
    '#   - { name: phone, type: ntfy, topic: { env: NTFY_TOPIC } } # echo watchdog-$(openssl rand -hex 16)',
    '#   - { name: chat, type: discord, webhook: { env: DISCORD_WEBHOOK } }',
    '# heartbeats:',
    '#   - { name: outside, type: healthchecks, url: { env: HEALTHCHECKS_URL } }',
    '',
  ]
}

type HostGuess = {
  readonly device: string
  readonly outlet: InitialOutlet
  readonly name: string
  readonly address?: string
  readonly mac?: string
}

function guessHost(device: string, outlet: InitialOutlet, { addresses = {}, macs }: InitialConfiguration): HostGuess {
  const alias = (outlet.host ?? outlet.alias)?.trim() ?? ''
  const name = alias
    .toLowerCase()
    .replaceAll(/[^a-z0-9._-]+/g, '-')
    .replaceAll(/^[^a-z0-9]+|[^a-z0-9]+$/g, '')
    .slice(0, 63)
  const hostName = entryName().safeParse(name).success ? name : defaultHostName(outlet.outlet)
  const address = outlet.host === undefined ? undefined : addresses[outlet.host]
  return address !== undefined && isNetworkAddress(address)
    ? { device, outlet, name: hostName, address, mac: macs?.get(outlet.host ?? '') }
    : { device, outlet, name: hostName }
}

function defaultHostName(outlet: string): string {
  return outlet === '' ? 'NAME' : `outlet-${outlet.replaceAll(/[^A-Za-z0-9]/g, '-')}`
}

/**
 * Makes the host names unique by appending the outlet number. Outlets with the same alias are not merged, because they
 * may belong to different machines.
 */
function deduplicateNames(guesses: readonly HostGuess[]): HostGuess[] {
  const seen = new Set<string>()
  return guesses.map((guess) => {
    const name = seen.has(guess.name) ? `${guess.name}-outlet-${guess.outlet.outlet}`.slice(0, 63) : guess.name
    seen.add(guess.name)
    return { ...guess, name }
  })
}

function hostLines({ device, outlet, name, address, mac }: HostGuess, indent: string): string[] {
  const outletSuffix = outlet.outlet === '' ? '' : `, outlet: ${formatOutletValue(outlet.outlet)}`
  return [
    `${indent}- name: ${JSON.stringify(name)}   # ${describeOutlet(outlet)}`,
    `${indent}  address: ${address === undefined ? 'ADDRESS' : JSON.stringify(address)}`,
    `${indent}  probes: [icmp, https]   # https: the Proxmox web service on port 8006`,
    `${indent}  power: [{ device: ${device}${outletSuffix} }]`,
    ...(mac === undefined ? [] : [`${indent}  wakeOnLan: ${formatInlineYaml({ mac })}`]),
  ]
}

function describeOutlet({ outlet, alias, state, watts }: InitialOutlet): string {
  const parts = [
    outlet === '' ? undefined : `outlet ${sanitizeForComment(outlet)}`,
    alias === undefined || alias.trim() === '' ? 'no alias' : `"${sanitizeForComment(alias)}"`,
    state ?? 'unknown',
    watts === undefined ? undefined : `${watts.toFixed(1)} W`,
  ]
  return parts.filter((part) => part !== undefined).join(', ')
}

/** Reduces text from a device to one short line that is safe inside a YAML comment. */
function sanitizeForComment(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, ' ').slice(0, 64)
}
