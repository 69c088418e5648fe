import { X509Certificate } from 'node:crypto'
import { LAB_CERTIFICATE } from '../certificate.ts'
import { LAB_DATASTORE, LAB_NAMESPACE } from '../pbs/routes.ts'
import type { RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'

/**
 * Lists the storage configuration. Backup Server entries have the dummy address `pbs.invalid`, so clients must identify
 * the server by its certificate fingerprint.
 */
export const listStorages: RouteHandler = ({ cluster, caller, parameters }) =>
  cluster.storages
    .filter(({ name }) => hasPrivilege(caller, `/storage/${name}`, 'Datastore.Audit', 'Datastore.AllocateSpace'))
    .filter(({ type }) => (parameters.type ?? type) === type)
    .map(({ name, type, content, shared, serverHost, path, isMountpoint, disabled, datastore = LAB_DATASTORE }) => ({
      ...{ storage: name, type, content, path },
      ...(isMountpoint ? { is_mountpoint: '1' } : { server: serverHost }),
      ...(shared && { shared: 1 }),
      ...(disabled && { disable: 1 }),
      ...(type === 'pbs' && {
        ...{ server: 'pbs.invalid', datastore, namespace: LAB_NAMESPACE, username: 'backup@pbs' },
        fingerprint: new X509Certificate(LAB_CERTIFICATE).fingerprint256.toLowerCase(),
      }),
    }))
