import { checkStories } from './check-stories.ts'
import { guestStories } from './guest-stories.ts'
import { realProxmoxStories } from './real-proxmox-stories.ts'
import { rebootStories } from './reboot-stories.ts'
import { runStories } from './run-stories.ts'
import { sharedSettingStories } from './shared-setting-stories.ts'
import type { SiteOptions } from './site.ts'
import { twoNodeStories } from './two-node-stories.ts'
import type { UpdateNight } from './update-night.ts'

/** The stories by name. Each opens its own nights, with the real core or with a mutant. */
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
