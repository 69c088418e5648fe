import type { ApiRequest } from '../../../src/clients/proxmox/api/request.ts'

/** The kinds of reading on which the watchdog's decisions about a guest rest, each with its paths. */
const PATHS = {
  membership: /^\/cluster\/status$/,
  guests: /^\/cluster\/resources$/,
  tasks: /^\/cluster\/tasks$/,
  ha: /^\/cluster\/ha\//,
  node: /^\/nodes\/\{node\}\/status$/,
  storage: /^\/nodes\/\{node\}\/storage$/,
  journal: /\/journal$/,
  'task-log': /^\/nodes\/\{node\}\/tasks/,
  config: /\/\{vmid\}\/(?:config|pending)$/,
  addresses: /interfaces$/,
  vms: /\/(?:qemu|status\/current)$/,
  agent: /\/agent\/ping$/,
}

export type RequestKind = keyof typeof PATHS
export const REQUEST_KINDS = Object.keys(PATHS) as RequestKind[]

/** Proxmox responds to every request of this kind with status 500, or not at all. */
export type FailingRequest = { readonly kind: RequestKind; readonly how: 'error' | 'timeout' }

export const isOfKind = ({ path }: ApiRequest, kind: RequestKind) => PATHS[kind].test(path)
