import type { Registries } from '../config/registry.ts'
import { deadMansSnitchDriver } from '../heartbeats/dead-mans-snitch.ts'
import { healthchecksDriver } from '../heartbeats/healthchecks.ts'
import { uptimeKumaDriver } from '../heartbeats/uptime-kuma.ts'
import { urlDriver } from '../heartbeats/url.ts'
import { watchdogDriver } from '../heartbeats/watchdog.ts'
import { alertmanagerDriver } from '../notify/alertmanager/driver.ts'
import { commandChannelDriver } from '../notify/command/driver.ts'
import { discordDriver } from '../notify/discord/driver.ts'
import { emailDriver } from '../notify/email/driver.ts'
import { gotifyDriver } from '../notify/gotify/driver.ts'
import { ntfyDriver } from '../notify/ntfy/driver.ts'
import { pushoverDriver } from '../notify/pushover/driver.ts'
import { slackDriver } from '../notify/slack/driver.ts'
import { telegramDriver } from '../notify/telegram/driver.ts'
import { webhookDriver } from '../notify/webhook/driver.ts'
import { commandDriver } from '../power-devices/command/driver.ts'
import { fenceDriver } from '../power-devices/fence/driver.ts'
import { ipmiDriver } from '../power-devices/fence/ipmi/driver.ts'
import { homeAssistantDriver } from '../power-devices/home-assistant/driver.ts'
import { kasaDriver } from '../power-devices/kasa/driver.ts'
import { nutDriver } from '../power-devices/nut/driver.ts'
import { redfishDriver } from '../power-devices/redfish/driver.ts'
import { shellyDriver } from '../power-devices/shelly/driver.ts'
import { tasmotaDriver } from '../power-devices/tasmota/driver.ts'
import { http } from '../probes/http.ts'
import { https } from '../probes/https.ts'
import { icmp } from '../probes/icmp.ts'
import { tcp } from '../probes/tcp.ts'

/**
 * All drivers that a configuration can name. Only their declarations are imported here, and `create` imports the rest.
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

/** Returns the driver with the given name. It throws for an unknown name, which the schema never admits. */
export function lookUpDriver<Driver>(drivers: Readonly<Record<string, Driver>>, name: string): Driver {
  const driver = drivers[name]
  if (driver === undefined) throw new TypeError(`no driver ${name} is registered`)
  return driver
}
