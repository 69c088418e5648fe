import type { Registries } from '../config/registry.ts'
import { alertmanagerDriver } from '../drivers/channels/alertmanager/driver.ts'
import { commandChannelDriver } from '../drivers/channels/command/driver.ts'
import { discordDriver } from '../drivers/channels/discord/driver.ts'
import { emailDriver } from '../drivers/channels/email/driver.ts'
import { gotifyDriver } from '../drivers/channels/gotify/driver.ts'
import { ntfyDriver } from '../drivers/channels/ntfy/driver.ts'
import { pushoverDriver } from '../drivers/channels/pushover/driver.ts'
import { slackDriver } from '../drivers/channels/slack/driver.ts'
import { telegramDriver } from '../drivers/channels/telegram/driver.ts'
import { webhookDriver } from '../drivers/channels/webhook/driver.ts'
import { deadMansSnitchDriver } from '../drivers/heartbeats/dead-mans-snitch.ts'
import { healthchecksDriver } from '../drivers/heartbeats/healthchecks.ts'
import { uptimeKumaDriver } from '../drivers/heartbeats/uptime-kuma.ts'
import { urlDriver } from '../drivers/heartbeats/url.ts'
import { watchdogDriver } from '../drivers/heartbeats/watchdog.ts'
import { commandDriver } from '../drivers/power/command/driver.ts'
import { fenceDriver } from '../drivers/power/fence/driver.ts'
import { ipmiDriver } from '../drivers/power/fence/ipmi/driver.ts'
import { homeAssistantDriver } from '../drivers/power/home-assistant/driver.ts'
import { kasaDriver } from '../drivers/power/kasa/driver.ts'
import { nutDriver } from '../drivers/power/nut/driver.ts'
import { redfishDriver } from '../drivers/power/redfish/driver.ts'
import { shellyDriver } from '../drivers/power/shelly/driver.ts'
import { tasmotaDriver } from '../drivers/power/tasmota/driver.ts'
import { http } from '../drivers/probes/http.ts'
import { https } from '../drivers/probes/https.ts'
import { icmp } from '../drivers/probes/icmp.ts'
import { tcp } from '../drivers/probes/tcp.ts'

/**
 * All drivers that a configuration can name. Only their declarations are imported here. Each driver imports its
 * implementation lazily, in its `create` function.
 */
export const REGISTRIES: Registries = {
  probes: { icmp, https, http, tcp },
  drivers: {
    kasa: kasaDriver,
    shelly: shellyDriver,
    tasmota: tasmotaDriver,
    'home-assistant': homeAssistantDriver,
    nut: nutDriver,
    redfish: redfishDriver,
    ipmi: ipmiDriver,
    fence: fenceDriver,
    command: commandDriver,
  },
  channels: {
    discord: discordDriver,
    slack: slackDriver,
    telegram: telegramDriver,
    ntfy: ntfyDriver,
    gotify: gotifyDriver,
    pushover: pushoverDriver,
    email: emailDriver,
    webhook: webhookDriver,
    alertmanager: alertmanagerDriver,
    command: commandChannelDriver,
  },
  heartbeats: {
    healthchecks: healthchecksDriver,
    'uptime-kuma': uptimeKumaDriver,
    'dead-mans-snitch': deadMansSnitchDriver,
    watchdog: watchdogDriver,
    url: urlDriver,
  },
}

/**
 * Returns the driver with the given name. Throws if there is none, which cannot happen with a validated configuration.
 */
export function lookUpDriver<Driver>(drivers: Readonly<Record<string, Driver>>, name: string): Driver {
  const driver = drivers[name]
  if (driver === undefined) throw new TypeError(`no driver named ${name} is registered`)
  return driver
}
