import { z } from 'zod'
import { duration, port } from '../../config/values.ts'
import type { ProbeDriver } from '../../ports/probe.ts'
import type { ProbeDeps } from './deps.ts'
import { quoteBytes, type ResponseCheck } from './socket/response-checks.ts'

const schema = z
  .strictObject({
    port: port().describe('The TCP port.'),
    banner: z
      .string()
      .min(1)
      .max(256)
      .optional()
      .describe(
        'The text that the server’s greeting must start with, such as `SSH-2.0-`. A match shows that the service is running, not just the kernel.',
      ),
    bannerPattern: z
      .string()
      .min(1)
      .max(256)
      .refine(isValidRegExp, 'invalid regular expression')
      .optional()
      .describe('An alternative to `banner`: a regular expression that must match within the first 4096 bytes.'),
    timeout: duration(100)
      .prefault('5s')
      .describe(
        'How long to wait for a response. If the host accepts the connection but sends no banner, the probe confirms only that the kernel is running.',
      ),
  })
  .refine(({ banner, bannerPattern }) => banner === undefined || bannerPattern === undefined, {
    error: 'specify either banner or bannerPattern, not both',
    path: ['bannerPattern'],
  })

export type TcpSettings = z.output<typeof schema>

/**
 * The TCP probe. An accepted connection proves that the kernel is alive. Only the expected banner proves that userland
 * is alive too, because the kernel still accepts connections when userland hangs.
 */
export const tcp: ProbeDriver<TcpSettings, ProbeDeps> = {
  kind: 'tcp',
  schema,
  getLivenessLevel: (settings) => (createBannerReader(settings) ? 'userland' : 'kernel'),
  maxDurationMs: ({ timeout }) => timeout,
  async create(deps) {
    const { createSocketProbe } = await import('./socket/probe.ts')
    const { runSocketExchange } = await import('./socket/exchange.ts')
    return createSocketProbe<TcpSettings>('tcp', deps, ({ settings }, address, timeoutMs, signal) => {
      const read = createBannerReader(settings)
      return runSocketExchange({ address, port: settings.port, timeoutMs, signal, read })
    })
  },
}

type BannerReader = (bytes: Buffer) => ResponseCheck | undefined

function createBannerReader({ banner, bannerPattern }: TcpSettings): BannerReader | undefined {
  if (banner !== undefined) return createPrefixReader(Buffer.from(banner))
  if (bannerPattern !== undefined) return createPatternReader(new RegExp(bannerPattern))
  return undefined
}

function createPrefixReader(banner: Buffer): BannerReader {
  return (bytes) => {
    const commonLength = Math.min(banner.length, bytes.length)
    if (bytes.compare(banner, 0, commonLength, 0, commonLength) !== 0)
      return { ok: false, detail: `unexpected banner ${quoteBytes(bytes)}` }
    return bytes.length >= banner.length ? { ok: true, detail: `banner ${quoteBytes(firstLine(bytes))}` } : undefined
  }
}

/**
 * Creates a reader that matches the banner against `pattern`. If there is no match yet, the reader waits for more data,
 * because the bytes received so far may be the start of a longer banner.
 */
function createPatternReader(pattern: RegExp): BannerReader {
  return (bytes) =>
    pattern.test(bytes.toString('latin1')) ? { ok: true, detail: `banner ${quoteBytes(firstLine(bytes))}` } : undefined
}

function firstLine(bytes: Buffer): Buffer {
  const end = bytes.findIndex((byte) => byte === 0x0a || byte === 0x0d)
  return end === -1 ? bytes : bytes.subarray(0, end)
}

function isValidRegExp(text: string): boolean {
  try {
    new RegExp(text)
    return true
  } catch {
    return false
  }
}
