import { IN_NO_GUEST } from '../../core/dependencies/detect.ts'
import { formatTruncatedList } from '../../core/format.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import { computeRestartMethods } from '../../core/start/start.ts'
import { createNoShutdownRisk, listStartRisks } from '../../core/ups/risks.ts'
import { toPolicy } from '../policy.ts'
import type { RiskRule } from './rule.ts'

/**
 * Warns if no host is listed under `ups.hosts`. The watchdog then does not know which hosts a UPS powers, so it
 * monitors the UPS but shuts nothing down.
 */
export const upsWithoutHostsRisk: RiskRule = ({ ups }) => {
  if (ups === undefined || ups.policy.hosts.length > 0) return []
  const units = ups.units.map(({ name }) => name)
  const sentence = `${formatTruncatedList(units)} ${units.length === 1 ? 'is' : 'are'} monitored, but nothing will be shut down in a power failure, because no host is listed under \`ups.hosts\`.`
  return [createRisk('power-failure-watched', sentence, { subjects: units })]
}

export const noShutdownMethodRisk: RiskRule = ({ ups }) => {
  const affectedHosts =
    ups?.policy.hosts.filter(({ shutdownBy }) => shutdownBy.length === 0).map(({ host }) => host) ?? []
  const ignoredMethods = (ups?.ignoredMethods ?? []).filter(({ host }) => !affectedHosts.includes(host))
  return [
    ...affectedHosts.map(createNoShutdownRisk),
    ...ignoredMethods.map(({ host, method }) => {
      const sentence = `${host} cannot be shut down by \`${method}\`, although \`shutdownBy\` lists that method.`
      return createRisk('no-way-down', sentence, { subjects: [host], cause: method })
    }),
  ]
}

/** Warns about hosts whose login test opens no session, because the owner has not said whether that is safe. */
export const uncheckedShutdownRisk: RiskRule = ({ ups }) => {
  const usesSsh = (name: string) => ups?.policy.hosts.find(({ host }) => host === name)?.shutdownBy.includes('ssh')
  const subjects = (ups?.logins ?? [])
    .filter(({ host, forcedCommand }) => forcedCommand === undefined && usesSsh(host))
    .map(({ host }) => host)
  if (subjects.length === 0) return []
  const sentence = `Only the SSH login of ${formatTruncatedList(subjects)} is tested, so a missing shutdown command or sudo rule would not be noticed before a power failure.`
  return [createRisk('shutdown-unchecked', sentence, { subjects })]
}

/**
 * Warns about hosts that cannot be started after a power failure. It uses the same logic as the `ups plan` command, but
 * cannot fetch the nodes' MAC addresses from Proxmox.
 */
export const noStartMethodRisk: RiskRule = (configuration, { ownAddresses }) => {
  const { ups, hosts } = toPolicy(configuration, ownAddresses)
  if (ups === undefined) return []
  const clusters = configuration.proxmox.map(({ cluster }) => ({
    nodes: hosts.filter((host) => host.cluster === cluster).map(({ name }) => ({ node: name, host: name })),
  }))
  return [...computeRestartMethods(ups, hosts, clusters)].flatMap(([host, method]) => listStartRisks(host, method))
}

/**
 * Warns if the plan shuts down the machine that the watchdog runs on before the battery is low, because nothing may
 * start it again. Whether `stayUp` is possible on this site is known only to the running watchdog.
 */
export const ownShutdownRisk: RiskRule = (configuration, { ownAddresses, guest }) => {
  const { ups, hosts } = toPolicy(configuration, ownAddresses)
  if (ups?.stayUp === true) return []
  const { runsIn, proxmox } = configuration
  const stagedHosts = hosts.filter(({ name }) => ups?.stages.some((stage) => stage.hosts.includes(name)))
  const nodes = stagedHosts.filter((host) => proxmox.some(({ cluster }) => cluster === host.cluster))
  // Only simulated nodes have loopback addresses.
  const mayBeOnNode = guest !== undefined && nodes.some(({ address }) => !address.startsWith('127.'))
  const isInGuest = nodes.length > 0 && (runsIn === undefined ? mayBeOnNode : runsIn !== IN_NO_GUEST)
  const ownHost = stagedHosts.find(({ runsHere }) => runsHere)
  if (!isInGuest && ownHost === undefined) return []
  const location = !isInGuest
    ? `The watchdog runs on ${ownHost?.name}. That host`
    : runsIn === undefined
      ? `The watchdog runs in a ${guest}. If that is on a node with a UPS, the node`
      : `The watchdog runs in guest ${runsIn}. Its node`
  const firmware =
    isInGuest && nodes.length > 1
      ? 'Proxmox starts guests only with quorum, so set the firmware of the nodes'
      : 'Set the firmware'
  const sentence = `${location} shuts down last in a power failure, whatever its stage, and the watchdog cannot start it or any other host again.`
  const remedy = `Run \`proxmox-watchdog setup ups --ups-stay-up\`, so that it stays up until the battery is low. ${firmware} to boot when power returns, and let upsmon turn the UPS off after the shutdown (POWERDOWNFLAG).`
  return [createRisk('plan-stops-watchdog', sentence, { remedy })]
}
