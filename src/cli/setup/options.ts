import type { DeviceOptions } from '../discover-device.ts'

export const SETUP_STEPS = [
  'proxmox',
  'hosts',
  'notifications',
  'power',
  'ups',
  'ssh',
  'pbs',
  'page',
  'thresholds',
  'docker',
] as const
export type SetupStep = (typeof SETUP_STEPS)[number]

/** A step as it is named on the command line. */
export type StepArgument = SetupStep | 'act'

/** The flags of `setup`. Each answers one question. */
export type SetupOptions = DeviceOptions & {
  readonly skip?: string
  readonly yes?: boolean
  readonly start?: boolean
  readonly remove?: string
  readonly replace?: string

  readonly address?: string
  readonly fingerprint?: string
  readonly admin?: string
  readonly passwordFile?: string
  readonly otpFile?: string
  readonly tokenFile?: string
  readonly tokenId?: string
  readonly replaceToken?: boolean
  readonly revokePrivileges?: boolean
  readonly grantLater?: boolean
  readonly afterGrant?: boolean
  readonly cluster?: string
  readonly matchByName?: boolean
  readonly removeNodes?: boolean
  readonly runsOn?: string
  readonly runsIn?: string
  readonly repairsOn?: string
  readonly acceptSelfCut?: boolean
  readonly hosts?: string
  readonly mayBeOff?: string
  readonly alwaysOn?: string
  readonly watchApplications?: boolean
  readonly restartGuests?: boolean
  readonly resetHungVms?: boolean
  readonly startFailedServices?: boolean
  readonly startMissed?: boolean
  readonly agentPrivileges?: boolean

  readonly channelFile?: string
  readonly channelType?: string
  readonly heartbeatFile?: string
  readonly ring?: string
  readonly quietHours?: string

  readonly device?: string
  readonly devicePasswordFile?: string
  readonly outlet?: readonly string[]
  readonly outletRole?: string
  readonly protect?: string
  readonly cycleWedgedHosts?: boolean

  readonly ups?: string
  readonly upsName?: string
  readonly upsUser?: string
  readonly upsPasswordFile?: string
  readonly upsHosts?: string
  readonly upsLast?: string
  readonly upsTiming?: string
  readonly upsAfter?: string
  readonly upsWake?: string
  readonly upsStayUp?: boolean

  readonly sshFor?: string
  readonly sshPort?: number
  readonly resetHungCards?: boolean

  readonly pageUser?: string
  readonly pagePasswordFile?: string
  readonly listen?: string
  readonly pagePort?: number
  readonly pageUrl?: string

  readonly limit?: string
  readonly for?: string
  readonly value?: string

  readonly dockerHosts?: string
}

/** Maps each optional setup step to the command-line options that enable it. */
export const OPTIONS_BY_OPTIONAL_STEP = {
  power: ['device', 'outlet', 'devicePasswordFile', 'cycleWedgedHosts'],
  ups: ['ups', 'upsName', 'upsUser', 'upsHosts', 'upsLast', 'upsTiming', 'upsAfter', 'upsWake', 'upsStayUp'],
  ssh: ['sshFor', 'resetHungCards'],
  pbs: [],
} as const satisfies Partial<Record<SetupStep, readonly (keyof SetupOptions)[]>>

/** These options say how `setup` runs instead of what it writes, so nothing is lost if it never needs them. */
export const GENERAL_OPTIONS: readonly (keyof SetupOptions)[] = ['skip', 'yes', 'start', 'grantLater']

/** The names of the options whose value has the given type. */
export type OptionsOfType<Value> = {
  [Key in keyof SetupOptions]-?: NonNullable<SetupOptions[Key]> extends Value ? Key : never
}[keyof SetupOptions]

export function formatFlag(option: keyof SetupOptions, value?: unknown): string {
  return `--${value === false ? 'no-' : ''}${option.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
}
