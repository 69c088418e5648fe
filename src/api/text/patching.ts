import type { PatchRunResponse } from '../patching.ts'
import { formatCount } from './format.ts'

type Guest = PatchRunResponse['guests'][number]

export function formatPatchState({ state }: Guest, run: PatchRunResponse): string {
  if (state === 'waiting' && run.state !== 'running') return 'not touched'
  return state.replace('-', ' ')
}

export function formatPatchDetails({ step, skipped, packages = 0, held = 0, reboot }: Guest): string {
  return [
    step,
    skipped,
    packages > 0 ? formatCount(packages, 'package') : undefined,
    held > 0 ? `${held} held back` : undefined,
    reboot && { done: 'rebooted', due: 'reboot due' }[reboot],
  ]
    .filter((part) => part !== undefined)
    .join(', ')
}
