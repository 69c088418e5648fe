import type { Reboot, RebootsResponse } from '../../../api/reboots.ts'
import { formatLocalTime } from '../../../api/text/format.ts'
import {
  describeAlternativeCauses,
  formatConfidenceSuffix,
  formatDowntimeSuffix,
  LOG_SOURCE_LABELS,
} from '../../../api/text/reboots.ts'
import { getRebootAdvice } from '../../../core/reboots/advice.ts'
import { getRebootSeverity, isExpectedReboot } from '../../../core/reboots/severity.ts'
import { encodedPath } from '../../data/api-client.ts'
import { Card, DefinitionList } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetch.tsx'
import { SentenceList } from '../../parts/text.tsx'
import { Badge, SEVERITY_TONE } from '../../parts/tone.tsx'

export function LastReboot({ cluster, node, verdict }: { cluster: string; node: string; verdict: string }) {
  const history = useFetch<RebootsResponse>(encodedPath`/api/v1/nodes/${`${cluster}/${node}`}/reboots`, {
    refreshIntervalMs: 60_000,
    refetchKey: verdict,
    useLongTimeout: true,
  })
  return (
    <Card title="Cause of last reboot">
      <FetchedContent state={history}>
        {({ reboots: [last] }) =>
          last === undefined ? (
            <p class="dim">No reboot has been recorded yet.</p>
          ) : (
            <RebootCauseDetails reboot={last} />
          )
        }
      </FetchedContent>
    </Card>
  )
}

function RebootCauseDetails({ reboot }: { reboot: Reboot }) {
  const { cause, began, sentence, lines, missing } = reboot
  return (
    <>
      <p class="row">
        <Badge tone={isExpectedReboot(reboot) ? 'ok' : SEVERITY_TONE[getRebootSeverity(reboot)]}>
          {cause === 'cannot-tell' ? 'unknown cause' : cause.replaceAll('-', ' ')}
          {formatConfidenceSuffix(reboot)}
        </Badge>{' '}
        <span class="dim">
          {formatLocalTime(began.at)}
          {formatDowntimeSuffix(reboot)}
        </span>
      </p>
      <SentenceList sentences={[sentence]} />
      <details>
        <summary>Evidence and advice</summary>
        <div class="tight">
          {lines.length > 0 && (
            <pre>{lines.map(({ source, text }) => `${LOG_SOURCE_LABELS[source]}: ${text}`).join('\n')}</pre>
          )}
          <DefinitionList
            rows={[
              ['Other possible causes', describeAlternativeCauses(reboot).join(' ')],
              ['Missing evidence', missing.join('; ')],
              ['What to do', getRebootAdvice(reboot).text],
            ]}
          />
        </div>
      </details>
    </>
  )
}
