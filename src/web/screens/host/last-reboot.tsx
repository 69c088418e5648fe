import type { Reboot, Reboots } from '../../../api/reboots.ts'
import { localTime } from '../../../api/words/format.ts'
import { confidenceSuffix, describeAlternativeCauses, downtimeSuffix, SOURCES } from '../../../api/words/why.ts'
import { ADVICE } from '../../../core/reboots/advice.ts'
import { isExpected, severityOf } from '../../../core/reboots/weight.ts'
import { path } from '../../data/call.ts'
import { Card, Facts } from '../../parts/card.tsx'
import { Fetched, useFetch } from '../../parts/fetched.tsx'
import { Badge, SEVERITY_TONE } from '../../parts/tone.tsx'
import { Sentences } from '../../parts/words.tsx'

export function LastReboot({ cluster, node, verdict }: { cluster: string; node: string; verdict: string }) {
  const known = useFetch<Reboots>(path`/api/v1/nodes/${`${cluster}/${node}`}/reboots`, {
    everyMs: 60_000,
    on: verdict,
    slow: true,
  })
  return (
    <Card title="Why it last rebooted">
      <Fetched from={known}>
        {({ reboots: [last] }) =>
          last === undefined ? <p class="dim">No reboot is on record.</p> : <Cause reboot={last} />
        }
      </Fetched>
    </Card>
  )
}

function Cause({ reboot }: { reboot: Reboot }) {
  const { cause, began, sentence, lines, missing } = reboot
  return (
    <>
      <p class="row">
        <Badge tone={isExpected(reboot) ? 'ok' : SEVERITY_TONE[severityOf(reboot)]}>
          {cause}
          {confidenceSuffix(reboot)}
        </Badge>{' '}
        <span class="dim">
          {localTime(began.at)}
          {downtimeSuffix(reboot)}
        </span>
      </p>
      <Sentences of={[sentence]} />
      <details>
        <summary>Evidence and advice</summary>
        <div class="tight">
          {lines.length > 0 && <pre>{lines.map(({ source, text }) => `${SOURCES[source]}: ${text}`).join('\n')}</pre>}
          <Facts
            rows={[
              ['Could be', describeAlternativeCauses(reboot).join(' ')],
              ['Missing', missing.join('; ')],
              ['To do', ADVICE[cause]],
            ]}
          />
        </div>
      </details>
    </>
  )
}
