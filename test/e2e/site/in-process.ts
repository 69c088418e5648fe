import { loadConfiguration } from '../../../src/app/configuration/load.ts'
import { createLog } from '../../../src/app/log.ts'
import { type StartedDaemon, startDaemon } from '../../../src/app/start.ts'
import type { EventCode } from '../../../src/core/codes.ts'
import type { Event } from '../../../src/core/state/types.ts'
import type { Clock } from '../../../src/ports/clock.ts'
import type { LabSite } from './lab-site.ts'
import { until } from './until.ts'

/** Runs the whole daemon inside the test process, so that the test can give it another clock. */
export class InProcess {
  readonly reported: Event[] = []
  readonly #started: StartedDaemon

  private constructor(started: StartedDaemon) {
    this.#started = started
    started.daemon.subscribe((reported) => this.reported.push(reported))
  }

  static async start(site: Pick<LabSite, 'configurationFile'>, clock: Clock): Promise<InProcess> {
    const load = () => loadConfiguration({ file: site.configurationFile, env: {} })
    const started = await startDaemon({ load, clock, log: createLog('silent'), onFatal: () => {} })
    if (!started.ok) throw new Error(JSON.stringify(started))
    return new InProcess(started)
  }

  get daemon(): StartedDaemon['daemon'] {
    return this.#started.daemon
  }

  /** Waits for an event with one of the given codes, and returns the newest one. */
  async reports(
    code: EventCode | readonly EventCode[],
    isSo: (reported: Event) => boolean = () => true,
  ): Promise<Event> {
    const codes = [code].flat()
    let found: Event | undefined
    const come = await until(() => {
      found = this.reported.findLast((reported) => codes.includes(reported.code) && isSo(reported))
      return found !== undefined
    })
    if (!come)
      throw new Error(
        `${codes.join(' or ')} was not reported, but ${this.reported.map((reported) => reported.code).join(', ')}`,
      )
    return found as Event
  }

  async seesAllUp(): Promise<void> {
    const isSo = () => {
      const { policy, liveHosts, liveDevices, operations } = this.daemon.state()
      return (
        Object.keys(operations).length === 0 &&
        policy.hosts.every(({ name }) => liveHosts[name]?.verdict === 'up') &&
        policy.devices.every(({ name }) => liveDevices[name]?.reachable === true)
      )
    }
    if (!(await until(isSo))) throw new Error('not every host and device came up, or a plan is left')
  }

  stop(): Promise<void> {
    const hurry = new AbortController()
    hurry.abort()
    return this.#started.stop(hurry.signal)
  }
}
