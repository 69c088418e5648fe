import { type ProxmoxFeature, withHaFeature } from '../../core/audit/access/features.ts'
import { asRows } from '../../core/lenient-parse.ts'
import { createApiCaller } from '../setup/cluster-discovery.ts'
import type { ConfiguredCluster } from './configured-clusters.ts'

/**
 * Returns the features whose privileges a cluster's token needs. If there is only one endpoint, the configuration does
 * not show whether HA can be in use, so that node is asked for its HA resources.
 */
export async function readRequiredFeatures({
  settings,
  features,
}: ConfiguredCluster): Promise<readonly ProxmoxFeature[]> {
  const [endpoint] = settings.endpoints
  if (endpoint === undefined || !features.includes('guest-restart') || features.includes('ha-errors')) return features
  const call = createApiCaller({ url: endpoint.url, tls: endpoint.tls ?? settings.tls }, settings.auth)
  const response = await call({ method: 'GET', path: '/cluster/ha/resources' })
  return withHaFeature(features, response.ok && (asRows(response.data) ?? []).length > 0)
}
