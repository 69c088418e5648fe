import { useEffect, useId, useMemo, useRef, useState } from 'preact/hooks'
import type { History } from '../../api/cluster.ts'
import { GRAPH_RANGES, type GraphRange, type HostHistory, PAGE_PATHS } from '../../api/page.ts'
import { formatClockTime, formatLocalTime } from '../../api/text/format.ts'
import { encodedPath } from '../data/api-client.ts'
import { serverNow } from '../data/live.ts'
import { Card } from './card.tsx'
import { FetchedContent, useFetch } from './fetch.tsx'
import type { Plot, Series } from './plot.ts'

/** The node or guest whose Proxmox graphs are shown. `target` is an ID such as `node/pve1` or `qemu/100`. */
type ProxmoxGraphTarget = { readonly cluster: string; readonly target: string }

/** Shows graphs of the watchdog's own measurements for `host`, and of the Proxmox metrics for `subject`. */
export function Graphs({ host, subject }: { host?: string; subject?: ProxmoxGraphTarget }) {
  const [range, setRange] = useState<GraphRange>('hour')
  return (
    <Card title="Graphs" aside={<RangeSelector range={range} onChange={setRange} />}>
      <div class="graphs">
        {subject && (
          <>
            <ProxmoxGraph title="CPU" metric="cpu" range={range} {...subject} />
            <ProxmoxGraph title="Memory" metric="mem" range={range} {...subject} />
          </>
        )}
        {host !== undefined && <HostGraphs host={host} range={range} />}
      </div>
    </Card>
  )
}

function RangeSelector({ range, onChange }: { range: GraphRange; onChange: (range: GraphRange) => void }) {
  const name = useId()
  return (
    <div class="segments" role="radiogroup" aria-label="Time range">
      {(Object.keys(GRAPH_RANGES) as GraphRange[]).map((option) => (
        <label key={option}>
          <input type="radio" name={name} checked={option === range} onChange={() => onChange(option)} />
          {option}
        </label>
      ))}
    </div>
  )
}

function HostGraphs({ host, range }: { host: string; range: GraphRange }) {
  const path = `${PAGE_PATHS.history.replace(':host', encodeURIComponent(host))}?range=${range}`
  const history = useFetch<HostHistory>(path, { refreshIntervalMs: range === 'hour' ? 5_000 : 60_000 })
  return (
    <FetchedContent state={history}>
      {({ timesS, answerMs, watts }) => (
        <>
          <Graph title="Response time" unit="ms" range={range} timesS={timesS} values={answerMs} />
          {watts.some((value) => value !== null) && (
            <Graph title="Power draw" unit="W" range={range} timesS={timesS} values={watts} />
          )}
        </>
      )}
    </FetchedContent>
  )
}

function ProxmoxGraph({
  title,
  metric,
  cluster,
  target,
  range,
}: ProxmoxGraphTarget & { title: string; metric: History['metric']; range: GraphRange }) {
  const path = encodedPath`/api/v1/history?cluster=${cluster}&target=${target}&metric=${metric}`
  const { value, problem } = useFetch<History>(path, {
    refreshIntervalMs: 60_000,
    refetchKey: range,
    query: () => `&from=${new Date(serverNow() - GRAPH_RANGES[range]).toISOString()}`,
  })
  const series = useMemo(() => {
    const points = value?.lines[0]?.points ?? []
    return {
      timesS: points.map(({ timeS }) => timeS),
      values: points.map((point) => (point.value === null ? null : point.value * 100)),
    }
  }, [value])
  const message = problem ?? (value === undefined ? 'Loading…' : value.missing[0])
  return <Graph title={title} unit="%" range={range} {...series} annotation={message} />
}

type GraphProps = Series & { title: string; unit: string; range: GraphRange; annotation?: string }

function Graph({ title, unit, range, timesS, values, annotation }: GraphProps) {
  const [hoveredIndex, setHoveredIndex] = useState<number>()
  const samples = values.filter((value) => value !== null)
  const formatValue = (value: number | null | undefined) =>
    typeof value === 'number' ? `${Number(value.toPrecision(3))} ${unit}` : 'no data'
  const index = hoveredIndex ?? values.findLastIndex((value) => value !== null)
  const timeS = timesS[index]
  const formatTime = range === 'hour' ? formatClockTime : formatLocalTime
  return (
    <figure>
      <figcaption class="row spread sentences">
        {title}{' '}
        {timeS !== undefined && (
          <span class="dim">
            <b>{formatValue(values[index])}</b> at {formatTime(new Date(timeS * 1000).toISOString()).slice(0, -3)}
          </span>
        )}
      </figcaption>
      {samples.length > 1 && (
        <Canvas
          timesS={timesS}
          values={values}
          spanSeconds={GRAPH_RANGES[range] / 1000}
          onHover={setHoveredIndex}
          label={`${title}: between ${formatValue(Math.min(...samples))} and ${formatValue(Math.max(...samples))}`}
        />
      )}
      <p class="dim">{annotation ?? (samples.length <= 1 && 'Not enough data yet.')}</p>
    </figure>
  )
}

type CanvasProps = Series & { spanSeconds: number; label: string; onHover: (index?: number) => void }

function Canvas({ timesS, values, spanSeconds, label, onHover }: CanvasProps) {
  const container = useRef<HTMLDivElement>(null)
  const [plot, setPlot] = useState<Plot | 'failed'>()
  useEffect(() => {
    const plotPromise = import('./plot.ts').then(({ createPlot }) =>
      container.current ? createPlot(container.current, onHover) : undefined,
    )
    plotPromise.then(setPlot, () => setPlot('failed'))
    return () =>
      void plotPromise.then(
        (createdPlot) => createdPlot?.destroy(),
        () => {},
      )
  }, [onHover])
  useEffect(() => {
    if (plot !== 'failed') plot?.show({ timesS, values }, serverNow() / 1000, spanSeconds)
  }, [plot, timesS, values, spanSeconds])
  if (plot === 'failed') return <p class="dim">{label}. The graph could not be loaded; reload the page.</p>
  return <div ref={container} class="plot" role="img" aria-label={label} />
}
