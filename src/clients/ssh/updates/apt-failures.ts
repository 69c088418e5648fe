import { formatShortList } from '../../../core/format.ts'
import type { ScriptReport } from './report.ts'

/**
 * Explains why apt failed on `node` and how to fix it. Recognizes the messages that apt 2.6 and dpkg 1.21 print with
 * LC_ALL=C.
 */
export function explainAptFailure(node: string, lines: readonly string[]): string {
  const log = lines.join('\n').replaceAll(/(?<=:\/\/)[^/\s]*@/g, '')
  const find = (pattern: RegExp) => pattern.exec(log)?.[1]
  if (/No space left on device|enough free space/.test(log)) {
    return `A disk on ${node} is full. Find it with 'df -h' and free some space.`
  }
  const dpkgErrors = [...log.matchAll(/^dpkg: error processing (?:package |archive \S*\/(?:\d+-)?)([^\s_]+)/gm)]
  if (dpkgErrors.length > 0) {
    const names = formatShortList([...new Set(dpkgErrors.map(([, name = '']) => name))])
    return `dpkg could not install ${names} on ${node}. Run \`apt-get --fix-broken install\` there and fix what it reports.`
  }
  const denyingHost = find(/^E: Failed to fetch \w+:\/\/([^/:\s]+)\S* 40[13]\b/m)
  if (denyingHost === 'enterprise.proxmox.com') {
    return `${node} uses a Proxmox enterprise repository without a valid subscription. Add a subscription, or switch to the no-subscription repository under Updates > Repositories.`
  }
  if (denyingHost)
    return `${node} was denied access to the repository at ${denyingHost}. Check the credentials or disable the repository.`
  const name = find(/(?:Could not resolve|failure resolving|happened resolving) '([^':]+)/)
  if (name) return `${node} cannot resolve ${name}. Check its DNS settings and the name in its apt sources.`
  const mirror = find(/^E: Failed to fetch \w+:\/\/([^/\s]+).*(?:Connection failed|timed out|(?:not|to) connect)/m)
  if (mirror) return `${node} cannot reach the mirror ${mirror}. Try again later or choose another mirror.`
  if (/^E: deadline passed/m.test(log)) {
    return `A download on ${node} did not finish in time: a mirror is unresponsive or too slow. Run \`apt-get update\` there to find out which one.`
  }
  if (/^E: Could not get lock/m.test(log))
    return `Another apt or dpkg process is running on ${node}. Wait for it to finish.`
  const error = find(/^E: (.{1,300})/m)?.replace(/\.$/, '') ?? 'no reason given'
  return `apt-get failed on ${node}: ${error}. Run \`apt-get update && apt-get -s dist-upgrade\` there for details.`
}

/**
 * Checks the result of apt's upgrade simulation. Returns the reason why an unattended upgrade is unsafe, or undefined
 * if it is safe.
 */
export function explainUnsafeUpgrade(node: string, report: ScriptReport): string | undefined {
  const hazards = report.rows('hazard')
  if (hazards.length === 0) return undefined
  if (hazards.some(([kind]) => kind === 'release')) {
    return `The apt sources of ${node} point to a new major release. Follow the Proxmox upgrade guide to upgrade it manually, or correct the sources.`
  }
  const names = formatShortList(hazards.map(([, name = '']) => name))
  return `The upgrade would remove ${names} from ${node}. Check that its Debian and Proxmox repositories are enabled and are for the same release.`
}
