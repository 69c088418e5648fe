import type { AddressInfo } from 'node:net'
import { createServer, type Server } from 'node:net'
import type { Probe, ProbeResult } from '../../../ports/probe.ts'
import { runSocketExchange } from './exchange.ts'

/** A self-test target that always responds unless there is a local problem. */
export interface Canary {
  /** Returns undefined if the target responded, and otherwise the error. Never rejects. */
  probe(timeoutMs: number, signal: AbortSignal): Promise<string | undefined>
  close(): Promise<void>
}

export type CanaryFactory = () => Canary

const SELF_TEST_TIMEOUT_MS = 5_000

/**
 * Creates the self-test for connection-based probes. On first use, the self-test opens a loopback listener that sends
 * one byte on each connection. Connecting to that listener exercises the same steps as a real probe: creating a socket,
 * connecting, and reading through the event loop.
 */
export const createLoopbackCanary: CanaryFactory = () => {
  let serverPromise: Promise<Server> | undefined
  return {
    async probe(timeoutMs, signal) {
      serverPromise ??= listen()
      let server: Server
      try {
        server = await serverPromise
      } catch (error) {
        serverPromise = undefined
        return `could not listen on loopback (${(error as NodeJS.ErrnoException).code ?? 'UNKNOWN'})`
      }
      const { port } = server.address() as AddressInfo
      const read = () => ({ ok: true, detail: 'greeted' })
      const result = await runSocketExchange({ address: '127.0.0.1', port, timeoutMs, signal, read })
      return result.proves === 'userland' ? undefined : result.detail
    },
    async close() {
      const server = await serverPromise?.catch(() => undefined)
      if (server) await new Promise((done) => server.close(done))
    },
  }
}

function listen(): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => {
      socket.on('error', () => {})
      socket.end('!')
    })
    server.on('error', reject)
    server.listen(0, '127.0.0.1', () => resolve(server))
    server.unref()
  })
}

/**
 * Wraps `probe` so that the self-test runs in parallel with each probe round. If the self-test fails, the problem is
 * local, so targets that did not reply are reported as `probe-broken`. Targets that replied are still reported as
 * alive.
 */
export function withCanary<Settings>(probe: Probe<Settings>, canary: Canary): Probe<Settings> {
  return {
    kind: probe.kind,
    async round(targets, deadlineMs, signal) {
      if (targets.length === 0) return []
      const [selfTestError, results] = await Promise.all([
        canary.probe(Math.min(SELF_TEST_TIMEOUT_MS, deadlineMs), signal),
        probe.round(targets, deadlineMs, signal),
      ])
      return selfTestError === undefined ? results : results.map((result) => markInconclusive(result, selfTestError))
    },
    async close() {
      await Promise.all([probe.close(), canary.close()])
    },
  }
}

function markInconclusive(result: ProbeResult, selfTestError: string): ProbeResult {
  if (result.outcome !== 'silence') return result
  const detail = `the watchdog's own connection test failed, so the result is unknown: ${selfTestError}`
  return { ...result, outcome: 'probe-broken', proves: 'none', detail }
}
