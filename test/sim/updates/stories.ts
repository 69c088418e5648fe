import { checkStories } from './check-stories.ts'
import { guestStories } from './guest-stories.ts'
import { realProxmoxStories } from './real-proxmox-stories.ts'
import { rebootStories } from './reboot-stories.ts'
import { runStories } from './run-stories.ts'
import { sharedSettingStories } from './shared-setting-stories.ts'
import type { SiteOptions } from './site.ts'
import { twoNodeStories } from './two-node-stories.ts'
import type { UpdateNight } from './update-night.ts'

/** By name. Each opens its nights itself, on the real core or on a mutant. */
export type Stories = Readonly<Record<string, (open: (options?: SiteOptions) => UpdateNight) => void>>

export const STORIES: Stories = {
  ...runStories,
  ...checkStories,
  ...guestStories,
  ...rebootStories,
  ...realProxmoxStories,
  ...twoNodeStories,
  ...sharedSettingStories,
}
