import type { Resources, Section, SectionValues, TimedReading } from '../../../core/cluster/types.ts'
import type { Instant } from '../../../core/time.ts'
import type { ApiResponse, CallFailure, CallOutcome } from '../api/endpoint.ts'
import type { ApiRequest } from '../api/request.ts'

export type SectionReadings = { readonly [S in Section]?: TimedReading<SectionValues[S]> }

/** The context passed to a `SectionReader` on each poll. */
export type PollContext = {
  /** The name of the polled node. It is empty if no name is configured and the node has not responded yet. */
  readonly node: string
  readonly request: (request: ApiRequest) => Promise<CallOutcome<ApiResponse>>
  readonly now: () => Instant
  /** The most recent result of `GET /cluster/resources` from the polled node. */
  readonly resources?: Resources
}

/**
 * The result of polling a section. `unchanged` means that no request was needed and the previous value still applies.
 */
export type SectionOutcome<T> =
  | { readonly ok: true; readonly at: Instant; readonly value: T; readonly partialFailure?: CallFailure }
  | { readonly ok: true; readonly at: Instant; readonly unchanged: true }
  | CallFailure

/**
 * Fetches and parses one kind of data from a node, such as its storage status. Each endpoint has its own reader, so a
 * reader may keep state.
 */
export interface SectionReader<S extends Section = Section> {
  readonly section: S
  read(context: PollContext): Promise<SectionOutcome<SectionValues[S]>>
}

/** Creates a reader that makes a single GET request and parses the response with `read`. */
export function createSingleCallReader<S extends Section>(
  section: S,
  path: string,
  read: (data: unknown) => SectionValues[S] | undefined,
): SectionReader<S> {
  return {
    section,
    read: async ({ node, request }) => {
      const response = await request({ method: 'GET', path, params: path.includes('{node}') ? { node } : {} })
      return response.ok ? toSectionOutcome(response.value, path, read(response.value.data)) : response
    },
  }
}

export function toSectionOutcome<T>(response: ApiResponse, path: string, value: T | undefined): SectionOutcome<T> {
  return value === undefined ? unexpectedFormatFailure(response.at, path) : { ok: true, at: response.at, value }
}

export function unexpectedFormatFailure(at: Instant, path: string): CallFailure {
  const sentence = `The response to GET ${path} is not in the format used by Proxmox VE 7.4 to 9.2.`
  return { ok: false, code: 'malformed-answer', sentence, at, mayHaveArrived: true }
}
