import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseStateSnapshot } from '../../src/api/state-snapshot.ts'
import { renderPlan } from '../../src/cli/render/plan.ts'
import { renderStatus } from '../../src/cli/render/status.ts'
import { createPainter } from '../../src/cli/text/paint.ts'
import { previewNextDecision } from '../../src/core/plan/plan.ts'
import { toExportedSnapshot } from '../../src/core/plan/snapshot.ts'
import { createMetrics } from '../../src/http/metrics/metrics.ts'
import { assessSite } from '../../src/http/views/headline.ts'
import { buildStatusView } from '../../src/http/views/status.ts'
import { openStore } from '../../src/store/open.ts'
import type { BenchModule, BenchRow } from '../row.ts'
import { measureAgainstCalibration, measureGrowth, memoizeBySize, type ScalingBenchmark } from './measure.ts'
import { LargeSite, LargeSiteDaemon, largeSiteYaml, parseConfigOrThrow } from './site.ts'

const HOST_SCALE = { itemName: 'hosts', typicalCount: 500 }
/**
 * The number of failed probe rounds to simulate. This is enough for the watchdog to mark each host as down and then
 * evaluate the host's safety guards a few times.
 */
const FAILED_ROUNDS = 5
const RENDER_OPTIONS = { paint: createPainter(false), columns: 100 }

const cachedConfigYaml = memoizeBySize(largeSiteYaml)
const cachedConfiguration = memoizeBySize((size, index) => parseConfigOrThrow(cachedConfigYaml(size, index)))
const siteWithAllHostsUp = memoizeBySize(async (size, index) => {
  const site = LargeSite.fromConfiguration(cachedConfiguration(size, index))
  site.start()
  site.pollDevices()
  for (let round = 0; round < 5; round += 1) await site.round('life')
  return site
})
const siteWithAllHostsDown = memoizeBySize(async (size, index) => {
  const site = (await siteWithAllHostsUp(size, index)).copy()
  for (let round = 0; round < FAILED_ROUNDS; round += 1) await site.round('silence')
  return site
})

/** The benchmarks whose cost grows with the number of hosts. */
const BENCHMARKS: readonly (Omit<ScalingBenchmark, 'itemName' | 'typicalCount'> & { readonly maxRatio?: number })[] = [
  { name: 'reading the configuration', prepare: (size) => ({ run: () => parseConfigOrThrow(cachedConfigYaml(size)) }) },
  {
    name: 'start',
    prepare: (size, index) =>
      prepareRunWithStore(() => {
        const site = LargeSite.fromConfiguration(cachedConfiguration(size, index))
        return [site, () => site.start()]
      }),
  },
  {
    name: 'a check of each power device',
    prepare: (size, index) =>
      prepareRunWithStore(() => {
        const site = LargeSite.fromConfiguration(cachedConfiguration(size, index))
        site.start()
        return [site, () => site.pollDevices()]
      }),
  },
  {
    name: 'a round, all alive',
    maxRatio: 2.9,
    prepare: (size, index) =>
      prepareRunWithStore(async () => {
        const site = (await siteWithAllHostsUp(size, index)).copy()
        return [site, () => site.round('life')]
      }),
  },
  {
    name: `${FAILED_ROUNDS} rounds in which all die`,
    prepare: (size, index) =>
      prepareRunWithStore(async () => {
        const site = (await siteWithAllHostsUp(size, index)).copy()
        return [
          site,
          async () => {
            for (let round = 0; round < FAILED_ROUNDS; round += 1) await site.round('silence')
          },
        ]
      }),
  },
  {
    name: 'a round, all dead',
    maxRatio: 9.5,
    prepare: (size, index) =>
      prepareRunWithStore(async () => {
        const site = (await siteWithAllHostsDown(size, index)).copy()
        return [site, () => site.round('silence')]
      }),
  },
  {
    name: 'plan FILE, all dead',
    prepare: async (size, index) => {
      const site = await siteWithAllHostsDown(size, index)
      const text = JSON.stringify(toExportedSnapshot(site.state, site.now()))
      return { run: () => renderPlanFromJson(text) }
    },
  },
  {
    name: '/metrics, all dead',
    prepare: async (size, index) => {
      const metrics = createMetrics(new LargeSiteDaemon((await siteWithAllHostsDown(size, index)).copy()))
      return { run: () => metrics.scrape(), close: () => metrics.close() }
    },
  },
  {
    name: 'status, all dead',
    prepare: async (size, index) => {
      const daemon = new LargeSiteDaemon((await siteWithAllHostsDown(size, index)).copy())
      const { headline, summary } = await assessSite(daemon, buildStatusView(daemon, []), [])
      const serializeStatus = () => JSON.stringify({ ...buildStatusView(daemon, []), headline, summary })
      return { run: () => renderStatus(JSON.parse(serializeStatus()), RENDER_OPTIONS) }
    },
  },
]

function renderPlanFromJson(text: string): string {
  const parsed = parseStateSnapshot(JSON.parse(text))
  if (!parsed.ok) throw new Error(parsed.messages.join('; '))
  return renderPlan(previewNextDecision(parsed.snapshot), RENDER_OPTIONS)
}

type SiteAndRun = [site: LargeSite, run: () => unknown]

/** Attaches an on-disk store to the site, because the daemon writes each decision to disk. */
async function prepareRunWithStore(setup: () => SiteAndRun | Promise<SiteAndRun>) {
  const directory = mkdtempSync(join(tmpdir(), 'bench-growth-'))
  const [site, run] = await setup()
  const result = openStore({ directory, now: () => site.now() })
  if (!result.ok) throw new Error(result.sentence)
  site.attachJournal(result.store)
  return {
    run,
    close: () => {
      result.store.close()
      rmSync(directory, { recursive: true, force: true })
    },
  }
}

export const benchHostScaling: BenchModule = async () => {
  const rows: BenchRow[] = []
  for (const { maxRatio, ...benchmark } of BENCHMARKS) {
    const scaled = { ...HOST_SCALE, ...benchmark }
    rows.push(await measureGrowth(scaled))
    if (maxRatio !== undefined) rows.push(await measureAgainstCalibration(scaled, maxRatio))
  }
  return rows
}
