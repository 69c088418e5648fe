import { type CheckRequest, checkImages } from '../../clients/images/check.ts'
import type { ImageReport } from '../../core/images/types.ts'
import type { Result } from '../../core/result.ts'
import { serveParentRequest } from '../../io/process/run-in-child.ts'

export type ProcessRequest = CheckRequest & { readonly maxReportMib?: number }
export type ProcessResponse = Result<{ report: ImageReport }>

// The image check runs in this child process, so that large untrusted files cannot delay the probe rounds.
serveParentRequest(async ({ maxReportMib, ...request }: ProcessRequest): Promise<ProcessResponse> => {
  const report = await checkImages(request)
  if (maxReportMib !== undefined && Buffer.byteLength(JSON.stringify(report)) > maxReportMib * 1024 * 1024)
    return { ok: false, sentence: `has a result larger than ${maxReportMib} MiB` }
  return { ok: true, report }
})
