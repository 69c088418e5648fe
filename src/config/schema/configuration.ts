import { z } from 'zod'
import type { Registries } from '../registry.ts'
import { alerts } from './alerts.ts'
import { channelSchema } from './channels.ts'
import { deadmanSchema, heartbeatSchema } from './heartbeats.ts'
import { hooks, relay } from './hooks.ts'
import { host, referenceSchema } from './hosts.ts'
import { http } from './http.ts'
import { images } from './images.ts'
import { nodes } from './nodes.ts'
import { pair } from './pair.ts'
import { pbs } from './pbs.ts'
import { powerDeviceSchema } from './power-devices.ts'
import { guests, netconsole, proxmox } from './proxmox.ts'
import { section } from './section.ts'
import { deviceCheckIntervalSchema, history, log, mode, recovery, rounds, stateDirectory } from './sections.ts'
import { thresholds } from './thresholds.ts'
import { updates } from './updates.ts'
import { ups } from './ups.ts'

const MAX_ENTRIES = 20_000

/** Returns the schema of the whole file, including the settings of the registered probes and drivers. */
export function configurationSchema(registries: Registries) {
  return section({
    mode,
    stateDirectory,
    http,
    log,
    history,
    rounds,
    recovery,
    deviceCheckMs: deviceCheckIntervalSchema,
    references: z
      .array(referenceSchema(registries.probes))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'Targets that respond while the watchdog’s own network is healthy, such as a gateway or DNS server. If none of them responds, no host will be power-cycled.',
      ),
    powerDevices: z
      .array(powerDeviceSchema(registries.drivers))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Power strips, PDUs, BMCs and other devices that switch power.'),
    proxmox,
    pbs,
    guests,
    thresholds,
    nodes,
    netconsole,
    ups,
    updates,
    channels: z
      .array(channelSchema(registries.channels))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Notification channels, such as chat, push messages, e-mail or your own program.'),
    alerts,
    hooks,
    relay,
    pair,
    heartbeats: z
      .array(heartbeatSchema(registries.heartbeats))
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'External services that receive a regular heartbeat and alert you when it stops. Heartbeats are sent only while the watchdog is healthy.',
      ),
    deadman: deadmanSchema(registries.probes),
    images,
    hosts: z.array(host(registries.probes)).max(MAX_ENTRIES).prefault([]).describe('The hosts to monitor.'),
  }).describe('proxmox-watchdog configuration')
}

export type ParsedFile = z.output<ReturnType<typeof configurationSchema>>
