import { existsSync } from 'node:fs'
import type { RunningDaemon } from '../../../../../src/app/daemon.ts'
import { guestsTable } from '../../../../../src/cli/render/guests.ts'
import { renderStatus } from '../../../../../src/cli/render/status.ts'
import { createCanvas } from '../../../../../src/cli/text/canvas.ts'
import { createSocketApp } from '../../../../../src/http/apps.ts'
import { createOverviewBuilder } from '../../../../../src/http/page/overview.ts'
import type { Site } from '../../site.ts'

/** An owner can read these at one moment, apart from the posts. */
export type Faces = {
  readonly atMs: number
  readonly page: {
    readonly tiles: readonly { readonly name: string; readonly state: string; readonly applications: string[] }[]
    /** The headline and the title of each problem. */
    readonly titles: readonly string[]
  }
  /** `status` prints this above its table of hosts. */
  readonly status: string
  /** The rows that `guests` prints. */
  readonly guests: readonly string[]
  /** The past problems, each with the time at which it began. */
  readonly history: readonly { readonly atMs: number; readonly sentence: string }[]
}

const CANVAS = createCanvas({ colour: false, columns: () => 0, rows: () => 0 })

/** Returns undefined while no watchdog runs. Virtual time must stand still until this resolves. */
export async function readFaces(site: Site): Promise<Faces | undefined> {
  const { watchdog, cluster, time, epochMs } = site
  const { daemon } = watchdog
  if (daemon === undefined) return undefined
  return watchdog.inProcess(async () => {
    const app = createSocketApp({ daemon, closeSignal: new AbortController().signal })
    const get = async (path: string) => (await app.request(`/api/v1/${path}`)).json()
    const { headline, problems, guests = [] } = await createOverviewBuilder(daemon)()
    const tiles = guests.map(({ name, state, applications }) => ({
      ...{ name, state },
      applications: applications.map((application) => application.state),
    }))
    return {
      atMs: time.nowMs,
      page: { tiles, titles: [headline.sentence, ...problems.map(({ title }) => title)] },
      status: renderStatus(await get('status'), CANVAS).split('\n\n')[0] ?? '',
      guests: guestsTable((await get(`clusters/${cluster.name}/guests`)).guests, CANVAS),
      history: (await readPastProblems(daemon)).map(({ at, sentence }) => ({ atMs: at - epochMs, sentence })),
    }
  })
}

/** `compare` also plays releases that have no list of past problems. */
async function readPastProblems(daemon: RunningDaemon) {
  const url = new URL('../../../../../src/http/page/past-problems.ts', import.meta.url)
  if (!existsSync(url)) return []
  const { loadPastProblems } = await import(url.href)
  return (await loadPastProblems(daemon)).problems
}
