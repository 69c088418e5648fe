import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { History } from '../../../api/cluster.ts'
import { type HostHistory, type HostRow, PAGE_PATHS } from '../../../api/page.ts'
import { clockTime } from '../../../api/words/format.ts'
import { encodedPath } from '../../data/call.ts'
import { Card } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetched.tsx'
import type { Plot, Series } from './plot.ts'

export function Graphs({ host: { id, cluster, node } }: { host: HostRow }) {
  const measured = useFetch<HostHistory>(PAGE_PATHS.history.replace(':host', encodeURIComponent(id)), {
    everyMs: 5_000,
  })
  return (
    <Card title="Graphs">
      <div class="graphs">
        <FetchedContent from={measured}>
          {({ timesS, answerMs, watts }) => (
            <>
              <Graph title="Response time" unit="ms" timesS={timesS} values={answerMs} />
              {watts.some((value) => value !== null) && (
                <Graph title="Power drawn" unit="W" timesS={timesS} values={watts} />
              )}
            </>
          )}
        </FetchedContent>
        {node !== undefined && (
          <>
            <ProxmoxGraph title="CPU" metric="cpu" cluster={cluster} node={node} />
            <ProxmoxGraph title="Memory" metric="mem" cluster={cluster} node={node} />
          </>
        )}
      </div>
    </Card>
  )
}

/** Plots the last hour of a metric that Proxmox recorded. */
function ProxmoxGraph({
  title,
  metric,
  cluster,
  node,
}: {
  title: string
  metric: History['metric']
  cluster: string
  node: string
}) {
  const { value, problem } = useFetch<History>(
    encodedPath`/api/v1/history?cluster=${cluster}&target=${`node/${node}`}&metric=${metric}`,
    { everyMs: 60_000 },
  )
  const series = useMemo(() => {
    const points = value?.lines[0]?.points ?? []
    return {
      timesS: points.map(({ timeS }) => timeS),
      values: points.map((point) => (point.value === null ? null : point.value * 100)),
    }
  }, [value])
  return (
    <Graph
      title={title}
      unit="%"
      {...series}
      remark={problem ?? (value === undefined ? 'Loading…' : value.missing[0])}
    />
  )
}

function Graph({ title, unit, timesS, values, remark }: Series & { title: string; unit: string; remark?: string }) {
  const [pointedAt, setPointedAt] = useState<number>()
  const known = values.filter((value) => value !== null)
  const words = (value: number | null | undefined) =>
    typeof value === 'number' ? `${Number(value.toPrecision(3))} ${unit}` : 'no data'
  const index = pointedAt ?? values.findLastIndex((value) => value !== null)
  const timeS = timesS[index]
  return (
    <figure>
      <figcaption class="row spread sentences">
        {title}{' '}
        {timeS !== undefined && (
          <span class="dim">
            <b>{words(values[index])}</b> at {clockTime(new Date(timeS * 1000).toISOString())}
          </span>
        )}
      </figcaption>
      {known.length > 1 && (
        <Canvas
          timesS={timesS}
          values={values}
          onPoint={setPointedAt}
          label={`${title}: between ${words(Math.min(...known))} and ${words(Math.max(...known))}`}
        />
      )}
      <p class="dim">{remark ?? (known.length <= 1 && 'Not enough data yet.')}</p>
    </figure>
  )
}

function Canvas({ timesS, values, label, onPoint }: Series & { label: string; onPoint: (index?: number) => void }) {
  const box = useRef<HTMLDivElement>(null)
  const [plot, setPlot] = useState<Plot | 'failed'>()
  useEffect(() => {
    const made = import('./plot.ts').then(({ createPlot }) =>
      box.current ? createPlot(box.current, onPoint) : undefined,
    )
    made.then(setPlot, () => setPlot('failed'))
    return () =>
      void made.then(
        (each) => each?.destroy(),
        () => {},
      )
  }, [onPoint])
  useEffect(() => {
    if (plot !== 'failed') plot?.show({ timesS, values })
  }, [plot, timesS, values])
  if (plot === 'failed') return <p class="dim">{label}. The graph could not be loaded; reload the page.</p>
  return <div ref={box} class="plot" role="img" aria-label={label} />
}
