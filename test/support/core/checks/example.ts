import type { CheckAlertName } from '../../../../src/core/alert-catalog/names.ts'
import { type Check, type CheckAlert, MINUTE } from '../../../../src/core/checks/frame/check.ts'
import { fail, get, NOT_APPLICABLE, type Reading, tryGet } from '../../../../src/core/checks/frame/reading.ts'
import { asRows, asText } from '../../../../src/core/lenient-parse.ts'

type Fan = { readonly name: string; readonly state: string }

/** A sample reading for testing the check framework. It lists a node's fans and then requests the state of each fan. */
export const fansReading: Reading<readonly Fan[]> = {
  name: 'fans',
  description: 'the fans',
  scope: 'node',
  intervalMs: 5 * MINUTE,
  isSlow: true,
  requiredPrivileges: [{ path: '/', anyOf: ['Sys.Audit'], below: false }],
  *read({ node }) {
    const response = yield* tryGet('/nodes/{node}/fans', { node })
    if (!response.ok) return response.sentence === 'fanless' ? NOT_APPLICABLE : yield* fail(response)
    const entries = asRows(response.value)
    if (entries === undefined) return undefined
    const found: Fan[] = []
    for (const name of entries.map((entry) => asText(entry.name))) {
      found.push({ name, state: asText(yield* get('/nodes/{node}/fans/{name}', { node, name })) })
    }
    return found
  },
}

const fanStopped: CheckAlert = {
  ...{
    severity: 'warning',
    subjectKind: ['node', 'fan'],
    description: 'A fan has stopped.',
    firstStep: 'Replace it.',
  },
  ...{ forMs: 0, keepFiringMs: 0, summary: (subjectName) => `Fan ${subjectName} has stopped` },
  findProblems: (context) =>
    context
      .listKnownValues(fansReading)
      .flatMap(({ node, value }) => value.filter(({ state }) => state !== 'ok').map(({ name }) => `${node}/${name}`))
      .map((subject) => ({ subject, sentence: `Fan ${subject} has stopped.` })),
  describeResolution: (subject) => `Fan ${subject} runs again.`,
}

export const fanCheck: Check = {
  name: 'fans',
  title: 'Fans',
  area: 'nodes',
  readings: [fansReading],
  alerts: {
    ['PveFanStopped' as CheckAlertName]: fanStopped,
  },
  rows: (context) =>
    context.listKnownValues(fansReading).map(({ node }) => ({ subject: node, name: `Fans of ${node}`, values: [] })),
}
