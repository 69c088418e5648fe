import type { Reboot, Reboots } from '../../../api/reboots.ts'
import { localTime } from '../../../api/words/format.ts'
import {
  confidenceSuffix,
  describeAlternativeCauses,
  downtimeSuffix,
  LOG_SOURCE_LABELS,
} from '../../../api/words/why.ts'
import { adviceFor } from '../../../core/reboots/advice.ts'
import { isExpectedReboot, severityOf } from '../../../core/reboots/weight.ts'
import { encodedPath } from '../../data/call.ts'
import { Card, DefinitionList } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetched.tsx'
import { Badge, SEVERITY_TONE } from '../../parts/tone.tsx'
import { SentenceList } from '../../parts/words.tsx'

export function LastReboot({ cluster, node, verdict }: { cluster: string; node: string; verdict: string }) {
  const known = useFetch<Reboots>(encodedPath`/api/v1/nodes/${`${cluster}/${node}`}/reboots`, {
    everyMs: 60_000,
    on: verdict,
    slow: true,
  })
  return (
    <Card title="Why it last rebooted">
      <FetchedContent from={known}>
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
        <Badge tone={isExpectedReboot(reboot) ? 'ok' : SEVERITY_TONE[severityOf(reboot)]}>
          {cause === 'cannot-tell' ? 'unknown cause' : cause.replaceAll('-', ' ')}
          {confidenceSuffix(reboot)}
        </Badge>{' '}
        <span class="dim">
          {localTime(began.at)}
          {downtimeSuffix(reboot)}
        </span>
      </p>
      <SentenceList of={[sentence]} />
      <details>
        <summary>Evidence and advice</summary>
        <div class="tight">
          {lines.length > 0 && (
            <pre>{lines.map(({ source, text }) => `${LOG_SOURCE_LABELS[source]}: ${text}`).join('\n')}</pre>
          )}
          <DefinitionList
            rows={[
              ['Other causes', describeAlternativeCauses(reboot).join(' ')],
              ['Not available', missing.join('; ')],
              ['What to do', adviceFor(reboot).text],
            ]}
          />
        </div>
      </details>
    </>
  )
}
