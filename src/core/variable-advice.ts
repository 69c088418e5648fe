import { formatList } from './format.ts'

// Advice is written for an owner who has a configuration file. This file rewords it for one who uses environment variables.

/** The environment variables that configure the watchdog, apart from MODE and the Kasa account. */
export type Variables = { readonly names: readonly string[]; readonly hasFile: boolean }

/** A way out: a sentence, the arguments of a proxmox-watchdog command, or both. */
type Remedy = { readonly remedy?: string | undefined; readonly command?: string | undefined }

/** `setup` refuses to run while one of these is set, because they would override what it writes. */
export const SETUP_BLOCKERS: readonly string[] = ['HOSTS', 'KASA_IP']

const VARIABLES_BY_KEY: Readonly<Record<string, string>> = {
  'rounds.interval': 'CHECK_INTERVAL',
  'rounds.failureThreshold': 'FAILURE_THRESHOLD',
  'recovery.offHold': 'BOOT_WAIT_TIME',
  'recovery.maxCyclesPerOutage': 'MAX_POWER_CYCLES',
  'http.read': 'HTTP_READ',
  'alerts.ring': 'ALERTS_RING',
  runsIn: 'RUNS_IN',
}

/** Matches a key in backticks, with or without a value. */
const KEY_PATTERN = /`([a-z][\w.]*)(?:: ([^`]+))?`/g
/** Matches the keys that advice names and no variable sets. */
const FILE_KEY_PATTERN =
  /`(references|proxmox|cluster|runsHere|fallback|(?:hosts\[\]|recovery|http|alerts|pair|ups)(?:\.[\w.]+)?)[`:]/
const SETUP_PATTERN = /(?:`|proxmox-watchdog )setup\b/
const FILE_NEEDED = 'This needs a configuration file, because no variable sets it.'

export const RUNS_IN_REMEDY_WITHOUT_FILE =
  'Set RUNS_IN=none if the watchdog’s guest is on none of the hosts, or accept the risk with ACCEPT_SELF_CUT=true. To find or name its host, the watchdog needs a configuration file.'

/** Reports whether the owner has to change the variable `name`, because there is no file or the variable overrides it. */
export function isSetByVariable(variables: Variables | undefined, name: string): boolean {
  return variables !== undefined && (!variables.hasFile || variables.names.includes(name))
}

/** Returns the place in which the owner gives hosts their addresses and outlets. */
export function describeHostsSource(variables: Variables | undefined): string {
  return isSetByVariable(variables, 'HOSTS') ? 'HOSTS' : 'the configuration'
}

/** Replaces the keys in `advice` by their variables, and adds a sentence if the advice needs a file. It is idempotent. */
export function wordForVariables(advice: string, variables: Variables | undefined): string {
  if (variables === undefined) return advice
  const text = advice.replace(KEY_PATTERN, (match, key: string, value?: string) => {
    const name = VARIABLES_BY_KEY[key]
    if (name === undefined || !isSetByVariable(variables, name)) return match
    return value === undefined ? name : `${name}=${value}`
  })
  if (text.includes('configuration file')) return text
  if (SETUP_PATTERN.test(text)) return joinSentences(text, describeSetupObstacle(variables))
  const key = variables.hasFile ? undefined : FILE_KEY_PATTERN.exec(text)?.[1]
  return joinSentences(text, key && `\`${key}\` needs a configuration file, because no variable sets it.`)
}

/** Rewords a remedy. If `setup` would refuse its command, the remedy says what to do instead, or first. */
export function fitRemedyToVariables({ remedy, command }: Remedy, variables: Variables | undefined): Remedy {
  const text = remedy && wordForVariables(remedy, variables)
  const obstacle = variables && command?.startsWith('setup') ? describeSetupObstacle(variables) : undefined
  if (variables === undefined || obstacle === undefined) return { remedy: text, command }
  const alternative = findSetupAlternative(command, variables)
  if (alternative !== undefined) return { remedy: joinSentences(text, alternative), command: undefined }
  const note = variables.hasFile ? obstacle : FILE_NEEDED
  return {
    remedy: text?.includes('configuration file') ? text : joinSentences(text, note),
    command: variables.hasFile ? command : undefined,
  }
}

function describeSetupObstacle({ names, hasFile }: Variables): string | undefined {
  const blockers = names.filter((name) => SETUP_BLOCKERS.includes(name))
  if (blockers.length === 0) return undefined
  return hasFile
    ? `Before you run \`setup\`, move ${formatList(blockers)} into the configuration file.`
    : '`setup` needs a configuration file in place of the environment variables.'
}

/** Returns a way to do the work of a step of `setup` without it, if there is a simple one. */
function findSetupAlternative(command: string | undefined, { names, hasFile }: Variables): string | undefined {
  if (command === 'setup act') return hasFile ? 'Set `mode: act` in the configuration file.' : 'Set MODE=act.'
  if (command !== 'setup power' || hasFile) return undefined
  return joinSentences(
    names.includes('KASA_IP') ? undefined : 'Set KASA_IP, KASA_USERNAME and KASA_PASSWORD.',
    'Give each host its outlet in HOSTS, as NAME=ADDRESS@OUTLET. Other power devices need a configuration file.',
  )
}

const joinSentences = (...sentences: (string | undefined)[]) => sentences.filter(Boolean).join(' ')
