import type { ServiceState } from '../../../core/cluster/types.ts'
import { asRows, asText, maybeText } from '../../../core/lenient-parse.ts'

/** Parses `GET /nodes/{node}/services`, which does not include watchdog-mux. */
export function readServices(data: unknown): readonly ServiceState[] | undefined {
  return asRows(data)?.flatMap((row) => {
    const name = maybeText(row.name) ?? maybeText(row.service)
    return name === undefined ? [] : [{ name, state: asText(row.state), unitState: asText(row['unit-state']) }]
  })
}
