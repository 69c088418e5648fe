// This program counts the requests to an idle single node that carries the watchdog, and prints its rows as JSON.
import { Audience } from '../test/sim/problems/audience.ts'
import { acceptSelfCut, countRequests, MAX_LONE_NODE_COST_MS } from '../test/sim/together/request-counts.ts'
import { MINUTE_MS, Site } from '../test/sim/together/site.ts'
import { buildLayout } from '../test/sim/together/sites/build.ts'
import { connectChannels, replaceMachine } from '../test/sim/together/sites/outside.ts'
import { rowWithAbsoluteLimit } from './row.ts'

const SPEC = { nodes: '1', watchdog: 'guest', upses: 'one' } as const
const WARM_UP_MINUTES = 10
const MINUTES = 30

async function countPerMinute(prepare?: (site: Site) => void) {
  const site = new Site(buildLayout(SPEC), 0)
  try {
    site.observer = { inspect() {}, change() {} }
    replaceMachine(site, SPEC)
    connectChannels(site, new Audience())
    prepare?.(site)
    await site.pass(WARM_UP_MINUTES * MINUTE_MS)
    const counts = countRequests(site)
    await site.pass(MINUTES * MINUTE_MS)
    return { all: counts.all / MINUTES, journal: counts.journal / MINUTES, costMs: counts.costMs / MINUTES }
  } finally {
    site.watchdog.close()
  }
}

const measured = await countPerMinute()
const baseline = await countPerMinute(acceptSelfCut)
const buildRow = (kind: keyof typeof measured, max: number, name: string, unit = 'calls') =>
  rowWithAbsoluteLimit(max, { name, measured: measured[kind], baseline: baseline[kind], unit })
const rows = [
  buildRow('all', 28, 'calls a minute to a single node that carries the watchdog (peer: with acceptSelfCut)'),
  buildRow('journal', 5, 'those of them that read the journal'),
  buildRow('costMs', MAX_LONE_NODE_COST_MS, 'what they cost the node, by the prices of Proxmox VE 9.2', 'CPU ms'),
]
console.log(JSON.stringify(rows))
process.exit(0)
