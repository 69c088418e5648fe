import type { CheckedContainer } from '../../core/images/types.ts'
import type { RunningContainer } from './docker.ts'
import type { IndexEntry, RegistryClient } from './registry.ts'

const MAX_PULLED_INDEXES = 3

/**
 * Compares a container's image with the digest of its tag. The tag of a multi-platform image points to an index, which
 * also changes if only another platform was rebuilt.
 */
export async function compareWithTag(
  { imageId, digests, platform }: RunningContainer,
  registry: RegistryClient,
  repository: string,
  tagDigest: string,
): Promise<Pick<CheckedContainer, 'state' | 'why' | 'availableDigest'>> {
  // In Docker's containerd image store, an image's ID is its digest.
  if (digests.includes(tagDigest) || imageId === tagDigest) return { state: 'current' }
  const index = await registry.index(repository, tagDigest)
  if (!index.ok) return { state: 'unchecked', why: index.sentence }
  if (index.entries.some(({ digest }) => digests.includes(digest))) return { state: 'current' }
  const selectDigests = (entries: readonly IndexEntry[]) =>
    entries.filter((entry) => entry.platform === platform).map(({ digest }) => digest)
  const available = selectDigests(index.entries)
  if (available.length === 0) return { state: 'outdated', availableDigest: tagDigest }
  // Docker records only the digest of the index that it pulled, so that index is needed to identify the running image.
  for (const digest of digests.slice(0, MAX_PULLED_INDEXES)) {
    const pulledIndex = await registry.index(repository, digest)
    if (!pulledIndex.ok) return { state: 'unchecked', why: pulledIndex.sentence }
    if (selectDigests(pulledIndex.entries).join() === available.join()) return { state: 'current' }
  }
  return { state: 'outdated', availableDigest: available[0] }
}
