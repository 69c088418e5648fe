export { LAB_CERTIFICATE } from './certificate.ts'
export { SSH_BANNER } from './host-server.ts'
export {
  MALFORMED_RESPONSE_KINDS,
  type MalformedResponseKind,
  NO_FAULTS,
  type RequestFault,
  type StripFaults,
} from './kasa/faults.ts'
export type { StripPorts, StripServer, Transport } from './kasa/strip-server.ts'
export { type Credentials, SETUP_CREDENTIALS } from './kasa/transports/klap-cipher.ts'
export type { LoggedQuery, ProtocolViolation, ViolationCode } from './kasa/violations.ts'
export { Lab } from './lab.ts'
export { LabError } from './lab-error.ts'
export { assignAddresses, DEFAULT_LAB_PORTS, LAB_CREDENTIALS, type LabOptions, type LabPorts } from './options.ts'
export { withBackupServer } from './pbs/lab-setup.ts'
export { LAB_PBS_TOKEN } from './pbs/pbs-server.ts'
export { LAB_ADMINISTRATOR, LAB_ROOT } from './pve/access-control.ts'
export { NO_PVE_FAULTS, type PveFaults } from './pve/faults.ts'
export {
  ALL_PRIVILEGES,
  type ApiToken,
  type ApiUser,
  type Grants,
  LAB_API_TOKEN,
  LAB_API_USER,
  type PveDelays,
  type PveOptions,
} from './pve/options.ts'
export type { PveApi, RecordedCall } from './pve/pve-api.ts'
export { startLab } from './start-lab.ts'
export type { LabClusterState, LabHostState, LabNodeState, LabState, LabStripState } from './state.ts'
export { LAB_UPSD_USER } from './upsd/session.ts'
