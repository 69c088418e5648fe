import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Result } from '../../core/result.ts'
import type { Event } from '../../core/state/types.ts'
import type { Lab } from '../../lab/servers/index.ts'
import { WATCHDOG_CONTAINER } from '../../lab/world/cluster/home-cluster.ts'
import { currentBoot } from '../../lab/world/cluster/journal.ts'
import { isGuestServing } from '../../lab/world/cluster/serving.ts'
import { findGuest } from '../../lab/world/cluster/view.ts'
import type { ClusterNode } from '../../lab/world/index.ts'
import type { PacedClock } from '../system-clock.ts'
import type { LabEndpoint } from './guest-access.ts'
import type { Narrator } from './narrator.ts'

const CHILD_SCRIPT = fileURLToPath(new URL('./container-process.ts', import.meta.url))

/** The port of the watchdog's page, or the reason why it has none. */
export type PagePort = Result<{ port: number }>

/** The argument of the child process. Its times refer to the lab's monotonic clock, which all processes share. */
export type ContainerBoot = {
  readonly file: string
  readonly endpoints: readonly LabEndpoint[]
  readonly pace: number
  readonly wallOffsetMs: number
  readonly bootId: string
  readonly bootedAtMonoMs: number
}

export type ContainerMessage =
  | { readonly kind: 'started'; readonly tcp: PagePort }
  | { readonly kind: 'event'; readonly event: Event }
  | { readonly kind: 'failed'; readonly sentence: string }

export type WatchdogContext = {
  readonly lab: Lab
  readonly clock: PacedClock
  readonly narrator: Narrator
  /** The watchdog's configuration file. */
  readonly file: string
  readonly endpoints: readonly LabEndpoint[]
  readonly onFatal: (sentence: string) => void
}

/** Runs the watchdog in a child process that starts, stops and dies with its container on the simulated node. */
export class LabContainer {
  readonly #options: WatchdogContext
  readonly #firstStart = Promise.withResolvers<Result<{ tcp: PagePort }>>()
  /** The lab's monotonic time at which the simulated time was 0. */
  readonly #originMonoMs: number
  #child: ChildProcess | undefined
  #exited: Promise<unknown> = Promise.resolve()
  #isStopped = false

  constructor(options: WatchdogContext) {
    this.#options = options
    this.#originMonoMs = options.clock.now().monoMs - options.lab.nowMs()
  }

  /** Resolves when the watchdog has started for the first time, or has failed to. */
  start(): Promise<Result<{ tcp: PagePort }>> {
    this.#follow(() => {})
    const { lab, clock, narrator } = this.#options
    lab.onChange(() => this.#follow((sentence) => narrator.printLabChange(clock.now().monoMs, sentence)))
    return this.#firstStart.promise
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#child?.kill('SIGKILL')
    await this.#exited
  }

  #follow(announce: (sentence: string) => void): void {
    const found = findGuest(this.#options.lab.world, WATCHDOG_CONTAINER.name)
    const node = found?.cluster.nodes[0]
    if (this.#isStopped || found === undefined || node === undefined) return
    const child = this.#child
    const isServing = isGuestServing(found.cluster, found.guest)
    if (child === undefined) {
      if (!isServing) return
      announce('The watchdog starts with its container.')
      this.#spawn(node)
    } else if (!isServing) {
      announce(child.killed ? 'The watchdog has stopped with its container.' : 'The watchdog dies with its container.')
      child.kill('SIGKILL')
      this.#child = undefined
    } else if (found.guest.stopsAtMs !== undefined && !child.killed) child.kill('SIGTERM')
  }

  #spawn(node: ClusterNode): void {
    const { clock, narrator, file, endpoints } = this.#options
    const { wallMs, monoMs } = clock.now()
    const boot: ContainerBoot = {
      file,
      endpoints,
      pace: clock.pace,
      wallOffsetMs: wallMs - monoMs,
      bootId: currentBoot(node)?.id ?? '',
      bootedAtMonoMs: Math.floor(this.#originMonoMs + node.bootedMs),
    }
    // The child has its own process group, so that Ctrl-C reaches only the lab.
    const child = fork(CHILD_SCRIPT, [JSON.stringify(boot)], {
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    this.#child = child
    this.#exited = new Promise((resolve) => child.once('close', resolve))
    child.on('message', (message: ContainerMessage) => {
      if (message.kind === 'event') narrator.narrate({ ...message.event, at: clock.now() })
      else if (message.kind === 'started') this.#firstStart.resolve({ ok: true, tcp: message.tcp })
      else this.#fail(message.sentence)
    })
    child.on('error', ({ message }) => this.#fail(`the watchdog’s process failed (${message}).`))
    child.on('exit', (code, signal) => {
      if (!child.killed) this.#fail(`the watchdog’s process ended unexpectedly (${signal ?? `exit code ${code}`}).`)
    })
  }

  #fail(sentence: string): void {
    void this.stop()
    this.#firstStart.resolve({ ok: false, sentence })
    this.#options.onFatal(sentence)
  }
}
