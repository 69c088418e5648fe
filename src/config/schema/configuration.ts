import { z } from 'zod'
import type { Registries } from '../registry.ts'
import { alertsSchema } from './alerts.ts'
import { applicationsSchema } from './applications.ts'
import { channelSchema } from './channels.ts'
import { deadmanSchema, heartbeatSchema } from './heartbeats.ts'
import { incomingWebhooksSchema, relaySchema } from './hooks.ts'
import { hostSchema, referenceSchema } from './hosts.ts'
import { httpSchema } from './http.ts'
import { imagesSchema } from './images.ts'
import { nodesSchema } from './nodes.ts'
import { leaderElectionSchema } from './pair.ts'
import { pbsSchema } from './pbs.ts'
import { powerDeviceSchema } from './power-devices.ts'
import { guestsSchema, netconsoleSchema, proxmoxSchema } from './proxmox.ts'
import { reportSchema } from './report.ts'
import { section } from './section.ts'
import {
  deviceCheckIntervalSchema,
  historySectionSchema,
  logSchema,
  modeSchema,
  probeRoundsSchema,
  recoverySchema,
  runsInSchema,
  stateDirectorySchema,
} from './sections.ts'
import { thresholdsSchema } from './thresholds.ts'
import { updatesSchema } from './updates.ts'
import { upsSchema } from './ups.ts'

const MAX_ENTRIES = 20_000

/** Returns the schema of the whole file, including the settings of the registered probes and drivers. */
export function configurationSchema(registries: Registries) {
  return section({
    mode: modeSchema,
    stateDirectory: stateDirectorySchema,
    runsIn: runsInSchema,
    http: httpSchema,
    log: logSchema,
    history: historySectionSchema,
    rounds: probeRoundsSchema,
    recovery: recoverySchema,
    deviceCheckMs: deviceCheckIntervalSchema,
    references: z
      .array(referenceSchema(registries.probes))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'Targets that respond while the watchdog’s own network is healthy, such as a gateway or DNS server. If none of them responds, no host will be power-cycled.',
      ),
    fallbackNameServers: z
      .array(z.union([z.ipv4(), z.ipv6()], { error: 'expected the IP address of a name server, such as 192.168.1.1' }))
      .max(3)
      .optional()
      .describe(
        'Name servers to ask while the system’s resolver fails or hangs, in addition to using the remembered addresses. They see the names of channels, heartbeats, endpoints and devices. By default, none is contacted.',
      ),
    powerDevices: z
      .array(powerDeviceSchema(registries.drivers))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Power strips, PDUs, BMCs and other devices that switch power.'),
    proxmox: proxmoxSchema,
    pbs: pbsSchema,
    guests: guestsSchema,
    applications: applicationsSchema,
    thresholds: thresholdsSchema,
    nodes: nodesSchema,
    netconsole: netconsoleSchema,
    ups: upsSchema,
    updates: updatesSchema,
    channels: z
      .array(channelSchema(registries.channels))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Notification channels, such as chat, push messages, e-mail or your own program.'),
    alerts: alertsSchema,
    report: reportSchema,
    hooks: incomingWebhooksSchema,
    relay: relaySchema,
    pair: leaderElectionSchema,
    heartbeats: z
      .array(heartbeatSchema(registries.heartbeats))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'External services that receive a regular heartbeat and alert you when it stops. Heartbeats are sent only while the watchdog is healthy.',
      ),
    deadman: deadmanSchema(registries.probes),
    images: imagesSchema,
    hosts: z.array(hostSchema(registries.probes)).max(MAX_ENTRIES).prefault([]).describe('The hosts to monitor.'),
  }).describe('proxmox-watchdog configuration')
}

export type ParsedFile = z.output<ReturnType<typeof configurationSchema>>
