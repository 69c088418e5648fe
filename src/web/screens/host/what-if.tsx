import { formatRisk } from '../../../api/text/risks.ts'
import type { WhatIfResponse } from '../../../api/what-if.ts'
import { encodedPath } from '../../data/api-client.ts'
import { Card } from '../../parts/card.tsx'
import { FetchedContent, useFetch } from '../../parts/fetch.tsx'
import { SentenceList, StatusList } from '../../parts/text.tsx'

/** Shows what would happen to a host, its cluster and its guests if it failed now. */
export function WhatIfCard({ host }: { host: string }) {
  const prediction = useFetch<WhatIfResponse>(encodedPath`/api/v1/what-if/${host}`, { refreshIntervalMs: 15_000 })
  return (
    <Card title={`If ${host} fails now`}>
      <FetchedContent state={prediction}>
        {({ lines, unseen, risks }) => (
          <>
            <StatusList
              messages={[
                ...lines.map(({ severity, sentence }) => ({ tone: severity, sentence })),
                ...risks.map((risk) => ({ tone: risk.accepted ? 'info' : risk.severity, sentence: formatRisk(risk) })),
              ]}
            />
            {unseen.length > 0 && (
              <div class="tight dim">
                <b>Not checked</b>
                <SentenceList sentences={unseen} />
              </div>
            )}
          </>
        )}
      </FetchedContent>
    </Card>
  )
}
