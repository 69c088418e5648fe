import { posix } from 'node:path'

/**
 * The folders of `src` that are not adapters. Every other folder is one, so the rules apply to new integrations
 * automatically.
 */
const INNER = new Set(['core', 'ports', 'engine', 'config', 'api', 'app', 'cli', 'web', 'lab', 'io', 'main.ts'])
/** Each subfolder of these folders is a separate adapter. */
const FAMILIES = new Set(['clients', 'drivers', 'drivers/power', 'drivers/channels'])
/** The modules that adapters may share, besides core and ports. */
const LEAVES = [
  'config/text-encoding.ts',
  'config/secret.ts',
  'config/values.ts',
  'io/',
  'api/',
  'clients/nut/connection.ts',
  'clients/nut/protocol.ts',
]

/** Importing one of these gives write access to Proxmox or SSH: their types, the runner's constructor, or a client. */
const WRITE_ACCESS =
  /^(?:ports\/write-access\.ts|engine\/actions\/|clients\/(?:proxmox|ssh)\/(?!settings\.ts|docker-api\.ts))/
/** The runner, the clients themselves, their stand-ins, and the one file that connects them in the daemon. */
const WRITERS = /^(?:engine\/actions\/|clients\/(?:proxmox|ssh)\/|lab\/|app\/proxmox\/clients\.ts$)/
/** These files serve commands that a person runs outside the daemon. */
const OFFLINE = /^app\/(?:node-package\/|setup\/|proxmox\/(?:audit-offline|check|check-endpoint)\.ts$)/

const ASSESSMENT = 'core/assessment/'
const START = 'core/start/'
const PRESENCE = 'core/power/presence/'
/** The files that hand new evidence to presence. */
const PRESENCE_FEEDERS = ['core/decide.ts', 'core/evidence/observe.ts']

/** The stages that a message about a problem passes through. `list.ts` runs them for the page and for `status`. */
const PROBLEM_STAGES = ['down/', 'grouping/', 'loudness/', 'wording/', 'posting/', 'past/', 'list.ts', 'silences.ts']
const findProblemStage = (path: string) =>
  PROBLEM_STAGES.findIndex((stage) => path.startsWith(`core/problems/${stage}`))

/** The specifiers that a source file imports or re-exports from, types included. */
export function importsOf(source: string): string[] {
  const code = source.replace(/\/\*[\s\S]*?\*\//g, '').replace(/^\s*\/\/.*$/gm, '')
  const patterns = [
    /^\s*(?:import|export)\b[^'"`;]*?\bfrom\s*['"]([^'"]+)['"]/gm,
    /^\s*import\s*['"]([^'"]+)['"]/gm,
    /\bimport\(\s*['"]([^'"]+)['"]\s*\)/g,
  ]
  return patterns.flatMap((pattern) => [...code.matchAll(pattern)].map((match) => match[1] as string))
}

/** Returns the reason why `path` (a non-test file in `src/`) may not import `specifier`, or undefined if it may. */
export function forbidden(path: string, specifier: string): string | undefined {
  const own = path.slice('src/'.length)
  const from = part(own)
  if (!specifier.startsWith('.')) return forbiddenPackage(from, specifier)
  const target = posix.join(posix.dirname(own), specifier)
  if (own === 'version.ts' && specifier === '../package.json') return undefined
  if (target.startsWith('../')) return 'src imports nothing outside itself'
  if (WRITE_ACCESS.test(target) && !WRITERS.test(own) && !OFFLINE.test(own)) {
    return 'only the runner in engine/actions/ has write access to Proxmox and SSH'
  }
  if (target.startsWith(PRESENCE) && !own.startsWith(PRESENCE)) {
    const modules = PRESENCE_FEEDERS.includes(own) ? ['presence.ts', 'record.ts'] : ['presence.ts']
    if (!modules.includes(target.slice(PRESENCE.length)))
      return 'presence is read through presence.ts, and fed through record.ts'
  }
  if (target.startsWith(ASSESSMENT) && !own.startsWith(ASSESSMENT) && !/\/(?:assess|types|outages)\.ts$/.test(target)) {
    return 'what a guest is doing is read through core/assessment/assess.ts'
  }
  if (target.startsWith(START) && !own.startsWith(START) && target !== `${START}start.ts`) {
    return 'hosts are started through core/start/start.ts'
  }
  if (own.startsWith('core/problems/') && findProblemStage(target) > findProblemStage(own)) {
    return 'a stage of core/problems imports only from the stages before it'
  }
  const to = part(target)
  if (to === from) return undefined
  if (to === 'main.ts') return 'nothing imports main'
  if (to === 'cli') return from === 'main.ts' ? undefined : 'only main imports cli'
  if (to === 'web') return 'web runs in a browser: nothing imports it'
  switch (from) {
    case 'web':
      return ['api', 'core'].includes(to) ? undefined : 'web imports api and core only'
    case 'core':
      return 'core imports nothing outside itself'
    case 'ports':
      return to === 'core' ? undefined : 'ports import core only'
    case 'engine':
      return ['core', 'ports'].includes(to) ? undefined : 'engine imports core and ports only'
    case 'api':
      return to === 'core' ? undefined : 'api imports core only'
    case 'config':
      return isAdapter(to) || ['app', 'engine', 'lab'].includes(to) ? 'config knows no adapter' : undefined
    case 'io':
      return ['core', 'config'].includes(to) ? undefined : 'a leaf imports core only'
    case 'lab':
      return /^(?:drivers\/(?:power|channels|heartbeats)|clients\/(?:proxmox|nut))\b/.test(to)
        ? 'an emulator that shares code with its client shares its bugs'
        : undefined
    case 'app':
    case 'cli':
    case 'main.ts':
      return undefined
    default:
      return forbiddenForAdapter(from, to, target)
  }
}

function forbiddenPackage(from: string, specifier: string): string | undefined {
  const node = specifier.startsWith('node:')
  if (from === 'core') return 'core imports nothing outside itself'
  if (from === 'ports' && specifier !== 'zod') return 'ports import no package but zod, for the schemas of drivers'
  if (from === 'web' && !/^(?:preact|uplot)(?:\/|$)/.test(specifier))
    return 'web imports no package but preact and uplot'
  if (from === 'api' && node) return 'api runs in a browser too: no node:'
  return undefined
}

function forbiddenForAdapter(from: string, to: string, target: string): string | undefined {
  if (['core', 'ports'].includes(to) || LEAVES.some((leaf) => target === leaf || target.startsWith(leaf)))
    return undefined
  // The files directly in a family's folder are shared by its adapters.
  if (from.startsWith(`${to}/`)) return undefined
  return isAdapter(to) ? 'adapters never import each other' : 'an adapter imports core, ports and leaves only'
}

/**
 * Returns the part of the program that a path in `src/` belongs to, such as `core`, `store` or `drivers/power/kasa`.
 */
function part(path: string): string {
  const names = path.split('/')
  let depth = 1
  while (FAMILIES.has(names.slice(0, depth).join('/')) && depth < names.length - 1) depth += 1
  return names.slice(0, depth).join('/')
}

function isAdapter(name: string): boolean {
  return !INNER.has(name)
}
