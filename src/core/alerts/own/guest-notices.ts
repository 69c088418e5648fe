import { firstClause, notice, type OwnAlert } from './declaration.ts'
import { findRepairNotices } from './repair-notice.ts'

export const GUEST_NOTICES = {
  ProxmoxGuestsBroughtBack: notice({
    severity: 'info',
    about: 'host',
    means:
      'The watchdog has started or resumed guests that a failure had stopped. It is critical if an OCI container has crashed, and that is its third failure within a day.',
    find: findRepairNotices,
    summary: firstClause,
  }),
  ProxmoxGuestStartedWithoutShare: notice({
    severity: 'warning',
    about: 'guest',
    means: 'The watchdog has started a container while a share that it may need was missing.',
    events: ['guest-started-without-share'],
    summary: firstClause,
  }),
  ProxmoxGuestDnsOnlyWarns: notice({
    severity: 'warning',
    about: 'guest',
    means:
      'Before an upgrade, the DNS of a guest rang because the guest’s other applications did. It now only warns, or is no longer watched.',
    events: ['dns-ring-ended'],
    summary: firstClause,
  }),
  ImageMissing: notice({
    severity: 'warning',
    about: 'watchdog',
    means: 'A file or a running container refers to an image that cannot be pulled.',
    events: ['image-missing'],
    summary: firstClause,
  }),
  ImageUpdateAvailable: notice({
    severity: 'info',
    about: 'watchdog',
    means: 'A container image has a newer version or digest.',
    events: ['image-update'],
    summary: firstClause,
  }),
  ImageCheckIncomplete: notice({
    severity: 'warning',
    about: 'watchdog',
    means:
      'The watchdog could not load a list of container images to check, or two consecutive checks of a registry failed.',
    events: ['image-check-incomplete'],
    summary: firstClause,
  }),
  GuestPatchingFinished: notice({
    severity: 'info',
    about: 'watchdog',
    means: 'Ansible has patched the guests.',
    events: ['patching-succeeded'],
    summary: firstClause,
  }),
  GuestPatchingFailed: notice({
    severity: 'warning',
    about: 'watchdog',
    means: 'Guest patching stopped at the guest that the message names, and the remaining guests were not patched.',
    events: ['patching-failed'],
    summary: firstClause,
  }),
} satisfies Record<string, OwnAlert>
