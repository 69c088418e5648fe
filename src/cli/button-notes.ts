import { isIP } from 'node:net'
import { inspectButtons } from '../app/alerting/create-channels.ts'
import type { ChannelConfiguration } from '../config/alerting.ts'
import { hasSiteAddress, isLocalName } from '../core/dependencies/on-site.ts'

/** Returns the hints about a channel's buttons. They are not risks, because the settings may well be right. */
export function listButtonNotes(channel: ChannelConfiguration): string[] {
  return [describeHomeServer(channel), describePressCondition(channel)].filter((note) => note !== undefined)
}

/** Returns a hint if the phone has to reach the home network for a press. */
export function describeHomeServer(channel: ChannelConfiguration): string | undefined {
  const { server } = inspectButtons(channel)
  if (server === undefined || !isAtHome(new URL(server))) return undefined
  return `The buttons of the channel ${channel.name} post to an address in your home network. Away from home they work only through a VPN, and an iPhone does not show that a press has failed. If the server has a public URL, give the channel that one.`
}

function isAtHome({ hostname }: URL): boolean {
  const host = hostname.replace(/^\[|\]$/g, '')
  return isIP(host) === 0 ? isLocalName(host) : hasSiteAddress([host], [])
}

function describePressCondition(channel: ChannelConfiguration): string | undefined {
  const { pressCondition } = inspectButtons(channel)
  if (pressCondition === undefined) return undefined
  return `The buttons of the channel ${channel.name} work only if ${pressCondition}. \`proxmox-watchdog setup notifications\` checks that.`
}
