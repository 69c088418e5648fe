import { useState } from 'preact/hooks'
import { type Overview, PAGE_PATHS, type ProblemReport } from '../../api/page.ts'
import { formatClockTime } from '../../api/text/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { encodedPath } from '../data/api-client.ts'
import { formatApproximateAge, isStale } from '../data/live.ts'
import { session } from '../data/session.ts'
import { Headline } from '../frame/headline.tsx'
import { RunbookLink, SubjectLink } from '../overview/problems.tsx'
import { Card } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { InlineText, joinWithDots, SentenceList } from '../parts/text.tsx'
import { SentenceTimeline, stripProbeDetails } from '../parts/timeline.tsx'
import { Badge, SEVERITY_TONE } from '../parts/tone.tsx'
import { AlertDetails } from './alert.tsx'
import { GuestTable } from './guests.tsx'
import { SupportDownload } from './support-download.tsx'

/** The screen that notifications link to: the problem of the alert `id`, while it lasts and after it has ended. */
export function ProblemScreen({ id, overview }: { id: string; overview: Overview }) {
  const state = useFetch<ProblemReport>(PAGE_PATHS.problem + encodedPath`?alert=${id}`, {
    refreshIntervalMs: 5_000,
    refetchKey: `${overview.events[0]?.id} ${overview.firing}`,
  })
  return (
    <>
      {state.value === undefined && <h1>Alert {id}</h1>}
      <FetchedContent state={state}>
        {(report) => (
          <>
            <ProblemHeadline id={Number(id)} report={report} overview={overview} />
            <div class="columns">
              <Card title="What happened">
                <SentenceTimeline rows={report.timeline.map(stripProbeDetails)} />
              </Card>
              <div class="stack">
                {report.newestPost && (
                  <Card title="The newest message">
                    <SentenceTimeline rows={[{ ...report.newestPost, tone: 'info' }]} />
                  </Card>
                )}
                <ActionBasis timeline={report.timeline} />
                {report.guests.length > 0 && (
                  <Card title="Its guests now">
                    <GuestTable guests={report.guests} showCluster={overview.clusters.length > 1} />
                  </Card>
                )}
                <Card title="Details">
                  <p class="dim">Open an alert to see its labels, and who was notified when.</p>
                  <ul class="items">
                    {report.alerts.map((alert) => (
                      <AlertLine key={alert.id} alert={alert} overview={overview} />
                    ))}
                  </ul>
                  {session.value?.mayAct && <SupportDownload id={id} />}
                </Card>
              </div>
            </div>
          </>
        )}
      </FetchedContent>
    </>
  )
}

function ProblemHeadline({ id, report, overview }: { id: number; report: ProblemReport; overview: Overview }) {
  const { ended, ignored, isClosed, lines, link, runbook } = report
  const rows = isClosed ? [] : overview.problems
  const problem = rows.find(({ alerts }) => alerts.includes(id)) ?? rows.find((row) => row.id === report.id)
  const { tone, title } = problem ?? report
  const endedAgo = ended === undefined ? undefined : `${formatApproximateAge(ended)} ago`
  return (
    <div class={problem && problem.id === overview.headline.problem ? 'top-problem' : undefined}>
      <Headline
        overview={{ ...overview, headline: { tone, sentence: title, problem: problem?.id } }}
        stale={isStale()}
        age={ignored ? joinWithDots(`for ${formatApproximateAge(ignored.since)}`, 'ignored') : endedAgo}
        isOpened
      >
        {(lines.length > 0 || link || runbook || ignored) && (
          <div class="problem">
            <SentenceList sentences={lines} />
            <div class="row actions">
              {ignored && <ActionButton action={{ order: 'unignore', id: ignored.rule }} />}
              {link && <SubjectLink {...link} />}
              {runbook && <RunbookLink anchor={runbook} />}
            </div>
          </div>
        )}
      </Headline>
    </div>
  )
}

/** Lists what each cut, shutdown and start rested on. If there are several, each opens on a click. */
function ActionBasis({ timeline }: Pick<ProblemReport, 'timeline'>) {
  const actions = timeline.filter(({ basis }) => basis !== undefined).map(stripProbeDetails)
  if (actions.length === 0) return null
  return (
    <Card title="The evidence for each action">
      <ul class="items">
        {actions.map(({ at, sentence, basis = [] }, index) => (
          <li key={at + sentence}>
            <details open={index === 0}>
              <summary>
                {formatClockTime(at)} <InlineText text={sentence} />
              </summary>
              <div class="dim">
                <SentenceList sentences={basis} />
              </div>
            </details>
          </li>
        ))}
      </ul>
    </Card>
  )
}

function AlertLine({ alert, overview }: { alert: ProblemReport['alerts'][number]; overview: Overview }) {
  const [isOpen, setOpen] = useState(false)
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          {alert.summary || `Alert ${alert.id}`}{' '}
          <Badge tone={alert.status === 'resolved' ? 'ok' : SEVERITY_TONE[alert.severity]}>{alert.status}</Badge>
        </summary>
        {isOpen && <AlertDetails id={alert.id} overview={overview} />}
      </details>
    </li>
  )
}
