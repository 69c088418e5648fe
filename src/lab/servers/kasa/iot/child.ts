import type { Strip } from '../../../world/index.ts'
import { type AddressedOutlet, isObject, type RequestContext } from '../reply.ts'

/**
 * Returns the outlet that a request addresses. Like an HS300 with hardware 2.0, it uses only the first child ID and
 * silently ignores the rest.
 */
export function findAddressedOutlet(
  requestContext: Pick<RequestContext, 'strip' | 'reportViolation'>,
  context: unknown,
): AddressedOutlet {
  const ids = isObject(context) ? context.child_ids : undefined
  if (!Array.isArray(ids) || ids.length === 0) return 'none'
  if (ids.length > 1) requestContext.reportViolation('several-children', `${ids.length} child_ids in one request`)
  return findOutletByChildId(requestContext, String(ids[0]))
}

export function childId(strip: Strip, index: number): string {
  return strip.deviceId + shortChildId(index)
}

export function shortChildId(index: number): string {
  return index.toString(16).toUpperCase().padStart(2, '0')
}

function findOutletByChildId(
  { strip, reportViolation }: Pick<RequestContext, 'strip' | 'reportViolation'>,
  id: string,
): AddressedOutlet {
  const outlet = strip.outlets.find((candidate) => childId(strip, candidate.index) === id)
  if (outlet !== undefined) return outlet
  if (id.length <= 2) reportViolation('short-child-id', `child id ${id}`)
  if (id.startsWith(strip.deviceId + strip.deviceId)) reportViolation('child-id-prefixed-twice', `child id ${id}`)
  return 'unknown'
}
