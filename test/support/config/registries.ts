import { z } from 'zod'
import type { Registries } from '../../../src/config/registry.ts'
import { duration, networkAddress, port, secret } from '../../../src/config/values.ts'

const createStub = () => Promise.reject(new Error('reading a configuration creates nothing'))
const CHANNEL_DEFAULTS = { rate: { burst: 1, refillMs: 1000 }, schemes: [], listServers: () => [], create: createStub }

/** A small registry for testing the configuration without adapters. Its schemas resemble those of the real drivers. */
export const TEST_REGISTRIES: Registries = {
  probes: {
    icmp: {
      kind: 'icmp',
      create: createStub,
      schema: z.strictObject({ timeout: duration(100).prefault('3s').describe('Longest wait.') }),
      getLivenessLevel: () => 'kernel',
      maxDurationMs: (settings) => (settings as { timeout: number }).timeout,
    },
    https: {
      kind: 'https',
      create: createStub,
      schema: z.strictObject({
        port: port().default(8006).describe('Port.'),
        timeout: duration(100).default(5000).describe('Longest wait.'),
      }),
      getLivenessLevel: () => 'userland',
      maxDurationMs: (settings) => (settings as { timeout: number }).timeout,
    },
    tcp: {
      kind: 'tcp',
      create: createStub,
      schema: z.strictObject({ port: port().describe('Port.'), banner: z.string().optional().describe('Banner.') }),
      getLivenessLevel: (settings) => ((settings as { banner?: string }).banner === undefined ? 'kernel' : 'userland'),
      maxDurationMs: () => 1000,
    },
  },
  drivers: {
    kasa: {
      driver: 'kasa',
      create: createStub,
      schema: z.strictObject({
        address: networkAddress().describe('Address.'),
        username: z.string().optional().describe('Account.'),
        password: secret().optional().describe('Password.'),
      }),
      getAddressing: () => ({ outlet: 'required' }),
      endpoint: (settings) => (settings as { address: string }).address,
      listServers: () => [],
      slowestCommandMs: () => 20_000,
    },
    switch: {
      driver: 'switch',
      create: createStub,
      schema: z.strictObject({
        program: z.string().describe('Program.'),
        wait: duration().default(1500).describe('Wait.'),
      }),
      getAddressing: () => ({ outlet: 'none' }),
      endpoint: (settings) => (settings as { program: string }).program,
      listServers: () => [],
      slowestCommandMs: (settings) => (settings as { wait: number }).wait,
    },
  },
  channels: {
    chat: {
      ...CHANNEL_DEFAULTS,
      type: 'chat',
      schema: z.strictObject({ webhook: secret().describe('Address of the webhook.') }),
    },
    pager: {
      ...CHANNEL_DEFAULTS,
      type: 'pager',
      schema: z.strictObject({
        number: z.string().describe('Number.'),
        timeout: duration(100).prefault('10s').describe('Longest wait.'),
      }),
    },
  },
  heartbeats: {
    ping: {
      type: 'ping',
      listServers: () => [],
      create: createStub,
      schema: z.strictObject({ url: secret().describe('Address that is called.') }),
    },
  },
}

/** A `powerDevices` section with one strip, for tests that need a device. */
export const POWER_STRIP_YAML = 'powerDevices: [{ name: strip, driver: kasa, address: 10.0.0.5 }]\n'
