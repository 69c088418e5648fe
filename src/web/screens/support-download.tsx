import { useState } from 'preact/hooks'
import { PAGE_PATHS } from '../../api/page.ts'
import { callApi, encodedPath, SLOW_REQUEST_TIMEOUT_MS } from '../data/api-client.ts'
import { Note } from '../parts/tone.tsx'

/** A browser may read the file only after its user has chosen where to save it. */
const FILE_KEPT_MS = 600_000

/** Downloads the support file for the problem of the alert `id`. A plain link could not show why that has failed. */
export function SupportDownload({ id }: { id: string }) {
  const [isBusy, setBusy] = useState(false)
  const [failure, setFailure] = useState<string>()
  const download = async () => {
    if (isBusy) return
    setBusy(true)
    setFailure(undefined)
    const path = PAGE_PATHS.support + encodedPath`?alert=${id}`
    const reply = await callApi<Blob>(path, { isFile: true, timeoutMs: SLOW_REQUEST_TIMEOUT_MS })
    setBusy(false)
    if (reply.ok) saveFile(reply.value, `proxmox-watchdog-support-${id}.json`)
    else setFailure(reply.sentence)
  }
  return (
    <div>
      <button type="button" class="quiet" onClick={download}>
        {isBusy ? 'Preparing the support file…' : 'Download a support file'}
      </button>
      <p class="dim">
        The file is for a bug report. It holds the version, the configuration, and the events, messages and decisions
        around this problem. It has no secrets, journals or free text, and names and addresses are replaced.
      </p>
      <div class="outcome" role="alert">
        {failure && <Note tone="critical">Nothing was downloaded. {failure}</Note>}
      </div>
    </div>
  )
}

function saveFile(content: Blob, name: string): void {
  const href = URL.createObjectURL(content)
  Object.assign(document.createElement('a'), { href, download: name }).click()
  setTimeout(() => URL.revokeObjectURL(href), FILE_KEPT_MS)
}
