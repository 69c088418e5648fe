import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { readHistory } from '../../clients/proxmox/reading/history.ts'
import { getSeriesDefinitions, type RrdPoint } from './metrics.ts'
import { combineSeries, detectResolutionS, downsample, pointsInRange, sampleAt, summarizeSamples } from './series.ts'
import { selectTimeframe } from './timeframe.ts'

const point = (timeS: number, values: RrdPoint['values'] = {}): RrdPoint => ({ timeS, values })
const recorded = (name: string): readonly RrdPoint[] => {
  const file = new URL(`../../../test/fixtures/pve/responses/healthy/${name}.json`, import.meta.url)
  return readHistory(JSON.parse(readFileSync(file, 'utf8')).data) ?? []
}

describe('a series over the nodes of a cluster', () => {
  const [cpu] = getSeriesDefinitions('node', 'cpu')!

  it('the CPU usage of a cluster is weighted by cores', () => {
    const small = [point(60, { cpu: 1, maxcpu: 2 }), point(120, { cpu: 1, maxcpu: 2 })]
    const large = [point(60, { cpu: 0, maxcpu: 6 }), point(120, {})]
    expect(combineSeries(cpu!, [small, large]).samples).toEqual([
      { timeS: 60, value: 0.25 },
      // An offline node does not lower the mean.
      { timeS: 120, value: 1 },
    ])
  })

  it('a series has no value where no node recorded data', () => {
    expect(combineSeries(cpu!, [[point(60)], [point(60)]]).samples).toEqual([{ timeS: 60 }])
    expect(summarizeSamples([{ timeS: 60 }])).toBeUndefined()
  })

  it('traffic is summed across nodes, and used memory is divided by total memory', () => {
    const nodes = [
      [point(60, { netin: 10, netout: 1, memused: 1, memtotal: 4 })],
      [point(60, { netin: 30, netout: 2, memused: 6, memtotal: 10 })],
    ]
    expect(
      getSeriesDefinitions('node', 'net')!.map((recipe) => combineSeries(recipe, nodes).samples[0]?.value),
    ).toEqual([40, 3])
    expect(combineSeries(getSeriesDefinitions('node', 'mem')![0]!, nodes).samples[0]?.value).toBe(0.5)
  })
})

describe('nodes with different resolutions', () => {
  it('fine data is downsampled to the coarsest resolution', () => {
    const fine = Array.from({ length: 60 }, (_, index) => point(index * 60, { netin: index < 30 ? 10 : 30, netout: 1 }))
    const [first, second, ...others] = downsample(fine, 1800)
    expect([first, second]).toEqual([point(0, { netin: 10, netout: 1 }), point(1800, { netin: 30, netout: 1 })])
    expect(others).toEqual([])
    expect(downsample(fine, 60)).toBe(fine)
    const coarse = [point(0, { netin: 5 }), point(1800, { netin: 5 })]
    const [net] = getSeriesDefinitions('node', 'net')!
    expect(combineSeries(net!, [downsample(fine, 1800), coarse]).samples.map(({ value }) => value)).toEqual([15, 35])
  })
})

describe('recorded responses', () => {
  it.each([
    ['node', 'nodes_pve1_rrddata_timeframe_hour', ['cpu', 'mem', 'disk', 'net', 'load']],
    ['guest', 'nodes_pve1_qemu_100_rrddata_timeframe_hour', ['cpu', 'mem', 'disk', 'net']],
  ] as const)('the recorded data of a %s yields every series', (subject, name, metrics) => {
    const points = recorded(name)
    expect(points).toHaveLength(60)
    expect(detectResolutionS(points)).toBe(60)
    for (const metric of metrics) {
      for (const recipe of getSeriesDefinitions(subject, metric)!) {
        const line = combineSeries(recipe, [points])
        expect(summarizeSamples(line.samples), `${metric} ${recipe.name}`).toBeDefined()
        // The machine had been running for half of that hour.
        expect(line.samples[0]?.value).toBeUndefined()
      }
    }
  })

  it('the recorded data yields the numbers that Proxmox shows', () => {
    const line = combineSeries(getSeriesDefinitions('node', 'cpu')![0]!, [
      recorded('nodes_pve1_rrddata_timeframe_hour'),
    ])
    expect(line.samples.at(-1)?.value).toBeCloseTo(0.562980982390428, 12)
  })
})

describe('points', () => {
  const points = [60, 120, 180, 300, 360].map((timeS) => ({ timeS, value: timeS }))

  it('the resolution of points is detected even if some are missing', () => {
    expect(detectResolutionS(points)).toBe(60)
    expect(detectResolutionS(points.slice(0, 1))).toBeUndefined()
  })

  it('a point is found by any time within its step', () => {
    expect(pointsInRange(points, 130, 300, 60).map(({ timeS }) => timeS)).toEqual([120, 180, 300])
    expect(sampleAt(points, 179, 60)?.timeS).toBe(120)
    expect(sampleAt(points, 250, 60)).toBeUndefined()
  })
})

describe('the timeframe', () => {
  const NOW = 1_000_000_000
  it.each([
    [30 * 60, 'hour', true],
    [3600, 'hour', true],
    [2 * 3600, 'day', true],
    [3 * 86_400, 'week', true],
    [20 * 86_400, 'month', true],
    [200 * 86_400, 'year', true],
    [700 * 86_400, 'year', false],
  ])('the finest timeframe that covers %i s is chosen', (agoS, timeframe, coversRange) => {
    expect(selectTimeframe(NOW - agoS, NOW)).toEqual({ timeframe, coversRange })
  })
})
