import type { Context, Hono } from 'hono'
import { ROUTES, supportQuery } from '../../api/routes.ts'
import type { Daemon, SupportRequest } from '../../ports/daemon.ts'
import { errorResponse } from '../responses.ts'

export function addSupportRoute(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.support.path, (context) => {
    const query = supportQuery.safeParse(context.req.query())
    if (!query.success)
      return errorResponse(
        context,
        'bad-request',
        'periodMs must be a positive number, and journals and sentences true or false.',
      )
    const { periodMs, journals, sentences } = query.data
    const untilMs = daemon.now().wallMs
    return supportFileResponse(context, daemon, {
      sinceMs: untilMs - periodMs,
      untilMs,
      withJournals: journals === 'true',
      withSentences: sentences === 'true',
    })
  })
}

export async function supportFileResponse(
  context: Context,
  daemon: Daemon,
  request: SupportRequest,
): Promise<Response> {
  const file = await daemon.supportFile?.(request)
  if (file === undefined) return errorResponse(context, 'unavailable', 'This watchdog cannot build a support file.')
  return context.body(new Uint8Array(file), 200, { 'content-type': 'application/json', 'cache-control': 'no-store' })
}
