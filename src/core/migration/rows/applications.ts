type OldApplication = {
  readonly name?: string
  readonly protocol?: string
  readonly isDns?: boolean
  readonly id?: string
  readonly origin?: string
  readonly path?: string
  readonly isRingDeclined?: boolean
  readonly choice?: string
}
type OldApplicationsRow = {
  readonly applications?: readonly OldApplication[]
  readonly logins?: Readonly<Record<string, string>>
}

const PLEX_ID = '32400'
/** The names with which older releases stored the applications that they found, by ID. */
const USUAL_NAMES: Readonly<Record<string, string>> = {
  '53/udp': 'DNS',
  81: 'Nginx Proxy Manager',
  1880: 'Node-RED',
  2283: 'Immich',
  2342: 'PhotoPrism',
  4533: 'Navidrome',
  5055: 'Seerr',
  5380: 'Technitium',
  5678: 'n8n',
  6052: 'ESPHome',
  6767: 'Bazarr',
  7575: 'Homarr',
  7878: 'Radarr',
  8007: 'Proxmox Backup Server',
  8043: 'Omada',
  8091: 'Z-Wave JS',
  8096: 'Jellyfin or Emby',
  8112: 'Deluge',
  8123: 'Home Assistant',
  8384: 'Syncthing',
  8581: 'Homebridge',
  8686: 'Lidarr',
  8971: 'Frigate',
  8989: 'Sonarr',
  9442: 'Zigbee2MQTT',
  9696: 'Prowlarr',
  9925: 'Mealie',
  11434: 'Ollama',
  11443: 'UniFi OS',
  13378: 'Audiobookshelf',
  32400: 'Plex',
}

/** A support file has no list of applications. */
export function upgradeApplicationsRow(row: OldApplicationsRow): object {
  if (row.applications === undefined) return row
  const applications = row.applications.map(upgradeProtocol).map(upgradeApplication)
  if (!applications.some(isPlexAtRoot)) return { ...row, applications }
  const { [PLEX_ID]: _, ...logins } = row.logins ?? {}
  const moved = applications.map((each) => (isPlexAtRoot(each) ? { ...each, path: '/identity' } : each))
  return { ...row, applications: moved, logins }
}

/** Plex used to be found at `/`, where it asks for a password. It does not at `/identity`. */
function isPlexAtRoot({ id, origin, path }: OldApplication): boolean {
  return id === PLEX_ID && path === '/' && origin === 'found'
}

/**
 * The evidence for the restart of a guest named no protocol. The decision asks only whether it is `dns`, so any other
 * application counts as `tcp`.
 */
export function upgradeRecordedReset(reset: { readonly evidence: OldApplicationsRow }): object {
  const { applications } = reset.evidence
  if (applications === undefined) return reset
  return { ...reset, evidence: { ...reset.evidence, applications: applications.map(upgradeProtocol) } }
}

/** Version 0.10.0 stored a DNS check as `tcp` with `isDns`. */
function upgradeProtocol({ isDns, ...application }: OldApplication): OldApplication {
  return { ...application, protocol: isDns ? 'dns' : (application.protocol ?? 'tcp') }
}

/** Only an older release has stored an application without a choice. */
function upgradeApplication(application: OldApplication): OldApplication {
  return application.choice === undefined ? dropUsualName(upgradeChoice(application)) : application
}

/** A found application used to be stored with the usual name of its port, which would now count as its owner's. */
function dropUsualName(application: OldApplication): OldApplication {
  const { name, ...unnamed } = application
  return application.origin === 'found' && name === USUAL_NAMES[application.id ?? ''] ? unnamed : application
}

/**
 * "Let it ring" used to change the origin to `confirmed`, and left `isRingDeclined` behind, so the origin is the later choice.
 * A DNS that was only found followed its guest's other applications, of which some may be in the configuration.
 */
function upgradeChoice({ isRingDeclined, ...application }: OldApplication): OldApplication {
  const { origin, protocol } = application
  if (origin !== 'found') return { ...application, origin: origin === 'confirmed' ? 'found' : origin, choice: 'ring' }
  return {
    ...application,
    choice: isRingDeclined ? 'warn' : 'undecided',
    ...(protocol === 'dns' && { awaitsConfiguration: true }),
  }
}
