import { describeUnknownHost, formatList } from '../format.ts'
import type { Draft } from '../state/draft.ts'
import type { OperatorRequest } from '../state/types.ts'

/** Sends the response to an operator's request. Each request gets exactly one. */
export function respondToOperator(
  draft: Draft,
  ok: boolean,
  code: string,
  sentence: string,
  operationId?: string,
): void {
  draft.addEffect({ kind: 'answer', ok, code, sentence, operation: operationId })
}

/** Accepts a request. If there are warnings, the response is marked, so that the page keeps showing it. */
export function acceptWithWarnings(draft: Draft, code: string, sentence: string, warnings: readonly string[]): void {
  const hasWarning = warnings.length > 0 || undefined
  draft.addEffect({ kind: 'answer', ok: true, code, sentence: [sentence, ...warnings].join(' '), hasWarning })
}

export function refuseOperatorRequest(
  draft: Draft,
  order: OperatorRequest,
  code: string,
  sentence: string,
  host?: string,
): void {
  draft.report('order-refused', `The ${order.order} request from ${order.by} was refused. ${sentence}`, {
    host,
    guards: [code],
  })
  respondToOperator(draft, false, code, sentence)
}

export function unknownHostMessage(draft: Draft, name: string): string {
  const names = draft.state.policy.hosts.map((host) => host.name)
  return `${describeUnknownHost(name)} Configured hosts: ${names.length === 0 ? 'none' : formatList(names.slice(0, 20))}.`
}
