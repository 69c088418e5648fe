export { applyLabAction } from './act.ts'
export { type Action, type ActionErrorCode, type LabActionResult, UPS_COMMANDS, type UpsCommand } from './actions.ts'
export { advanceTo } from './advance.ts'
export type { ClusterAction } from './cluster/cluster-actions.ts'
export { homeClusterSpec, homeLabWithCluster, homeLabWithUps } from './cluster/home-cluster.ts'
export type { BackupJobSpec, ClusterSpec, GuestSpec, NodeSpec, ProxmoxVersion, StorageSpec } from './cluster/spec.ts'
export type { Cluster, Guest, Node as ClusterNode } from './cluster/types.ts'
export { buildNodeView, findCluster, findGuest, findNode, type NodeView } from './cluster/view.ts'
export { createWorld } from './create.ts'
export { findHost, findOutlet, findStrip, hasPower } from './find.ts'
export { homeLab } from './home-lab.ts'
export { canBeWoken, isHostPowered, isWebPortClosed } from './hosts.ts'
export type { Host, HostState, Outlet, PowerChangeCause, Strip, Ups, UpsFault } from './machines.ts'
export { hostWatts } from './meter.ts'
export {
  type SimulatedProbeKind,
  type SimulatedProbeResult,
  simulateGatewayProbe,
  simulatePortProbe,
  simulateProbe,
} from './probes.ts'
export { nextDueMs } from './queue.ts'
export {
  DEFAULT_WATTS,
  type HostSpec,
  type OutletAddress,
  type PowerRestorePolicy,
  type StripSpec,
  type UpsSpec,
  type WorldSpec,
} from './spec.ts'
export {
  armTimer,
  clearTimers,
  isStripReachable,
  type OutletView,
  type RelayCommandOptions,
  readOutlet,
  readOutlets,
  sendRelayCommand,
  type TimerErrorCode,
} from './strips.ts'
export type { PowerCut, RelayChange, World } from './types.ts'
export { LOW_BATTERY_PERCENT } from './ups/create.ts'
export { LOW_RUNTIME_MS, readUps, type UpsView } from './ups/read.ts'
