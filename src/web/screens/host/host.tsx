import type { EventsResponse } from '../../../api/events.ts'
import type { HostRow, Overview } from '../../../api/page.ts'
import type { HostReport } from '../../../api/status.ts'
import { describeFailedProbeRounds, describeHostPower, PROBE_RESULT_LABELS } from '../../../api/text/explain.ts'
import {
  DEFAULT_REASON,
  describeOperationStep,
  describePowerRequests,
  formatOperationTitle,
} from '../../../api/text/power.ts'
import { describePresence } from '../../../api/text/presence.ts'
import { describeUnknownHost } from '../../../core/format.ts'
import { ActionButton } from '../../actions/button.tsx'
import { DEFAULT_DURATION_MS, pauseAction, switchAction } from '../../actions/catalog.ts'
import { encodedPath } from '../../data/api-client.ts'
import { withCountdown } from '../../data/live.ts'
import { linkTo } from '../../data/route.ts'
import { HostState } from '../../overview/hosts.tsx'
import { Card } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetch.tsx'
import { Graphs } from '../../parts/graphs.tsx'
import {
  DailyAvailabilityBar,
  describeDowntime,
  formatAvailability,
  ProbeHistoryBar,
} from '../../parts/history-bar.tsx'
import { ProxmoxLink } from '../../parts/proxmox-link.tsx'
import { InlineText, joinWithDots, SentenceList } from '../../parts/text.tsx'
import { Badge, Note } from '../../parts/tone.tsx'
import { EventList } from '../events.tsx'
import { GuardsCard } from './guards.tsx'
import { LastReboot } from './last-reboot.tsx'
import { NodeWatchdog } from './node-watchdog.tsx'
import { WhatIfCard } from './what-if.tsx'

const PROBE_TONE = { life: 'ok', silence: 'critical', 'probe-broken': 'warning' } as const

export function HostScreen({ name, overview }: { name: string; overview: Overview }) {
  const host = overview.hosts.find(({ id }) => id === name)
  return host === undefined ? <h1>{describeUnknownHost(name)}</h1> : <HostDetailsView host={host} overview={overview} />
}

function HostDetailsView({ host, overview }: { host: HostRow; overview: Overview }) {
  const { id, cluster, node, availability } = host
  const { isStandalone = false, ha } = overview.clusters.find((row) => row.id === cluster) ?? {}
  const report = useFetch<HostReport>(encodedPath`/api/v1/hosts/${id}`, { refreshIntervalMs: 2_000, refetchKey: host })
  const log = useFetch<EventsResponse>(encodedPath`/api/v1/events?host=${id}&limit=10`, { refetchKey: overview.events })
  return (
    <>
      <div class="row spread">
        <div class="row">
          <h1>{id}</h1> <HostState host={host} />
        </div>
        <p class="row">
          <span class="dim">{joinWithDots(host.address, !isStandalone && `cluster ${cluster}`)}</span>{' '}
          {node && <ProxmoxLink overview={overview} cluster={cluster} resource={`node/${node.name}`} />}
        </p>
      </div>
      <div class="columns">
        <div class="stack">
          <FetchedContent state={report}>
            {(value) => (
              <>
                <HostStateCard host={host} report={value} problems={overview.problems} isStandalone={isStandalone} />
                <HostPowerCard report={value} />
              </>
            )}
          </FetchedContent>
          {host.verdict === 'up' && <WhatIfCard host={id} />}
          <Graphs host={id} subject={node && { cluster, target: `node/${node.name}` }} />
        </div>
        <div class="stack">
          <Card title="Last 30 days" aside={<b>{formatAvailability(availability.ratio)}</b>}>
            <DailyAvailabilityBar {...availability} />
            <p class="dim">
              {describeDowntime(availability.downMs)}. Maintenance and other planned work are not counted as downtime.
            </p>
          </Card>
          {node !== undefined && (
            <>
              <LastReboot cluster={cluster} node={node.name} verdict={host.verdict} />
              <NodeWatchdog
                cluster={cluster}
                node={node.name}
                fencing={node.fencing}
                isAloneWithoutHa={isStandalone && ha === undefined}
              />
            </>
          )}
          {report.value && !host.watchedOnly && <GuardsCard report={report.value} />}
          <Card
            title="Events"
            aside={
              <a class="more" href={linkTo('events', id)}>
                All events for this host
              </a>
            }
          >
            <FetchedContent state={log}>{({ events }) => <EventList events={events.toReversed()} />}</FetchedContent>
          </Card>
        </div>
      </div>
    </>
  )
}

type HostStateProps = { host: HostRow; report: HostReport; isStandalone: boolean } & Pick<Overview, 'problems'>

function HostStateCard({ host, report, problems, isStandalone }: HostStateProps) {
  const { id, next } = host
  // For a drained host, this says whether it is safe to shut down.
  const maintenance = host.inMaintenance ? problems.find((problem) => problem.id === `host/${id}`) : undefined
  return (
    <Card title="State">
      {next && (
        <Note tone="info">
          <b>Next:</b> <InlineText text={withCountdown(next)} />
        </Note>
      )}
      {maintenance && (
        <Note tone="info">
          {maintenance.doing}. <InlineText text={maintenance.detail ?? ''} />
        </Note>
      )}
      <ProbeHistoryBar answers={host.answers} />
      <ul class="tight sentences" aria-label="Probes">
        {report.host.probes.map(({ name, says, detail }) => (
          <li key={name} class="row">
            {name}{' '}
            <Badge tone={says ? PROBE_TONE[says] : 'unknown'}>{says ? PROBE_RESULT_LABELS[says] : 'not run yet'}</Badge>{' '}
            <span class="dim">{detail}</span>
          </li>
        ))}
      </ul>
      <SentenceList
        sentences={[
          ...describePresence(report.host).map(capitalizeCliLine),
          ...describeFailedProbeRounds(report.host).map(capitalizeCliLine),
          ...describePowerRequests(report.requests),
        ]}
      />
      <div class="row">
        {(host.lockedOut || report.host.mapping.suspect) && (
          <ActionButton action={{ order: 'clear-lockout', host: id }} />
        )}
        <ActionButton
          action={
            host.inMaintenance
              ? { order: 'maintenance-end', host: id }
              : { order: 'maintenance', host: id, forMs: DEFAULT_DURATION_MS, reason: DEFAULT_REASON }
          }
        />
        {host.node && !isStandalone && host.verdict === 'up' && (
          <ActionButton action={{ order: 'drain', host: id, reason: DEFAULT_REASON }} />
        )}
        <ActionButton action={host.paused ? { order: 'resume', target: id } : pauseAction(id)} />
      </div>
    </Card>
  )
}

function HostPowerCard({ report }: { report: HostReport }) {
  const { name, watchedOnly } = report.host
  // Omit the device timer and the boot grace period, because countdowns are shown only in the host's state card.
  const outlets = report.host.outlets.map((outlet) => ({ ...outlet, deviceTimer: undefined }))
  const withoutTimers = { ...report, host: { ...report.host, outlets, bootGraceUntil: undefined } }
  return (
    <Card title="Power">
      {report.operations.map((operation) => (
        <Note key={operation.id} tone={operation.barrier === 'stuck' ? 'critical' : 'info'}>
          <p>{formatOperationTitle(operation)}</p>
          <b>Now: {describeOperationStep({ ...operation, holdEnds: undefined })}</b>
          <SentenceList
            sentences={[operation.aborted, ...operation.legs.map(({ lastError }) => lastError)].flatMap(
              (problem) => problem?.sentence ?? [],
            )}
          />
        </Note>
      ))}
      <SentenceList sentences={describeHostPower(withoutTimers, ' · ').map(capitalizeCliLine)} />
      {!watchedOnly && (
        <div class="row">
          {(['on', 'off', 'cycle'] as const).map((goal) => (
            <ActionButton key={goal} action={switchAction(name, goal)} />
          ))}
        </div>
      )}
    </Card>
  )
}

/**
 * Capitalizes a line of CLI output, which starts in lower case. A line that starts with an outlet name is not changed.
 */
function capitalizeCliLine(line: string): string {
  return line.includes(' · ') ? line : line.charAt(0).toUpperCase() + line.slice(1)
}
