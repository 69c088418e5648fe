import type { AddressInfo } from 'node:net'
import { createServer, type Server } from 'node:net'
import type { Probe, ProbeAnswer } from '../../../ports/probe.ts'
import { exchange } from './exchange.ts'

/** A self-test target that always responds unless there is a local problem. */
export interface Canary {
  /** Returns undefined if the target responded, and otherwise the error. Never rejects. */
  ask(timeoutMs: number, signal: AbortSignal): Promise<string | undefined>
  close(): Promise<void>
}

export type CanaryFactory = () => Canary

const SELF_TEST_TIMEOUT_MS = 5_000

/**
 * The self-test for connection-based probes. On first use it opens a loopback listener that sends one byte on each
 * connection. The test therefore takes the same path as a probe: socket, connect, event loop and read.
 */
export const loopbackCanary: CanaryFactory = () => {
  let opening: Promise<Server> | undefined
  return {
    async ask(timeoutMs, signal) {
      opening ??= listen()
      let server: Server
      try {
        server = await opening
      } catch (error) {
        opening = undefined
        return `could not listen on loopback (${(error as NodeJS.ErrnoException).code ?? 'UNKNOWN'})`
      }
      const { port } = server.address() as AddressInfo
      const read = () => ({ ok: true, detail: 'greeted' })
      const answer = await exchange({ address: '127.0.0.1', port, timeoutMs, signal, read })
      return answer.proves === 'userland' ? undefined : answer.detail
    },
    async close() {
      const server = await opening?.catch(() => undefined)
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
 * Runs the self-test alongside each round. If the self-test fails, the prober is broken, so missing replies from other
 * targets prove nothing. Targets that replied still count as alive.
 */
export function withCanary<Settings>(probe: Probe<Settings>, canary: Canary): Probe<Settings> {
  return {
    kind: probe.kind,
    async round(targets, deadlineMs, signal) {
      if (targets.length === 0) return []
      const [trouble, answers] = await Promise.all([
        canary.ask(Math.min(SELF_TEST_TIMEOUT_MS, deadlineMs), signal),
        probe.round(targets, deadlineMs, signal),
      ])
      return trouble === undefined ? answers : answers.map((answer) => markInconclusive(answer, trouble))
    },
    async close() {
      await Promise.all([probe.close(), canary.close()])
    },
  }
}

function markInconclusive(answer: ProbeAnswer, trouble: string): ProbeAnswer {
  if (answer.says !== 'silence') return answer
  const detail = `the watchdog's own connection test failed, so the result is unknown: ${trouble}`
  return { ...answer, says: 'probe-broken', proves: 'none', detail }
}
