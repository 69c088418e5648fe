import { CheckCards, useChecks } from '../parts/checks.tsx'
import { FetchedContent } from '../parts/fetch.tsx'

export function StorageScreen() {
  return (
    <>
      <h1>Storage and disks</h1>
      <FetchedContent state={useChecks()}>
        {({ checks }) =>
          checks.length === 0 ? (
            <p>No Proxmox cluster is configured.</p>
          ) : (
            <CheckCards checks={checks.filter(({ area }) => area === 'storage')} />
          )
        }
      </FetchedContent>
    </>
  )
}
