import { hasUpdate, IMAGE_STATES, type ImageCheck } from '../../core/images/types.ts'
import { asNumber, type SampleRecorder } from './table.ts'

export function collectImages(check: ImageCheck | undefined, put: SampleRecorder): void {
  if (check === undefined) return
  put('proxmox_watchdog_image_check_timestamp_seconds', {}, check.checkedMs / 1_000)
  put('proxmox_watchdog_image_check_unread', {}, check.report.unread.length)
  for (const imageResult of check.report.images) {
    const { image, why, updatesUnknown, hasOutdatedContainer = false } = imageResult
    for (const state of IMAGE_STATES)
      put('proxmox_watchdog_image_state', { image, state }, asNumber(imageResult.state === state))
    if (why === undefined && updatesUnknown === undefined)
      put(
        'proxmox_watchdog_image_update_available',
        { image },
        asNumber(hasUpdate(imageResult) || hasOutdatedContainer),
      )
  }
}
