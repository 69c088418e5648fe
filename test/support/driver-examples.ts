// The settings of each channel, heartbeat and power driver, followed by the names of the servers that it connects to.

/** Every secret of these examples contains this text. */
export const KEY = 'madeupkey'
export const key = { env: 'KEY' }
/** A secret URL at `secret-url.test`, unless a test replaces it. */
export const url = { env: 'URL' }
const login = { username: 'watchdog', password: key }

type Examples = Record<string, readonly [settings: object, ...names: string[]]>

export const CHANNELS: Examples = {
  discord: [{ webhook: url }, 'secret-url.test'],
  slack: [{ webhook: url }, 'secret-url.test'],
  telegram: [{ token: key, chats: 1 }, 'api.telegram.org'],
  ntfy: [{ topic: key, token: key }, 'ntfy.sh'],
  gotify: [{ server: 'https://Gotify.test/base', token: key }, 'gotify.test'],
  pushover: [{ token: key, user: key }, 'api.pushover.net'],
  email: [{ host: 'mail.test', from: 'a@a.test', to: ['b@b.test'], user: 'a', password: key }, 'mail.test'],
  webhook: [{ url, headers: { server: key } }, 'secret-url.test'],
  alertmanager: [{ servers: ['http://a.test:9093', 'http://b.test:9093'], token: key }, 'a.test', 'b.test'],
  command: [{ command: ['/bin/true'], env: { url: key } }],
}

export const HEARTBEATS: Examples = {
  healthchecks: [{ pingKey: key, slug: 'watchdog' }, 'hc-ping.com'],
  'uptime-kuma': [{ url }, 'secret-url.test'],
  'dead-mans-snitch': [{ token: key }, 'nosnch.in'],
  watchdog: [{ url: 'https://other.test:8000', expectedAs: 'home', token: key }, 'other.test'],
  url: [{ url, failUrl: url, token: key }, 'secret-url.test'],
}

export const DEVICES: Examples = {
  kasa: [{ address: 'strip.test', ...login }, 'strip.test'],
  shelly: [{ address: 'plug.test', password: key }, 'plug.test'],
  tasmota: [{ address: 'plug.test', password: key }, 'plug.test'],
  'home-assistant': [{ url: 'http://hub.test:8123', token: key, entity: 'switch.pve1' }, 'hub.test'],
  nut: [{ server: 'upsd.test', upsName: 'pdu', ...login }, 'upsd.test'],
  redfish: [{ address: 'bmc.test', ...login }, 'bmc.test'],
  ipmi: [{ address: 'bmc.test', ...login }, 'bmc.test'],
  fence: [{ agent: 'fence_apc', options: { ip: 'pdu.test', url: key, ...login } }, 'pdu.test'],
  command: [{ command: ['/bin/true'], env: { host: key } }],
}
