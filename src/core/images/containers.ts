import { formatCount, formatShortList, limitLines } from '../format.ts'
import type { CheckedContainer, ImageReport } from './types.ts'

/** The digest that was last announced for each image on each host. */
export type AnnouncedDigests = Readonly<Record<string, string | undefined>>

const MAX_NAMED_HOSTS = 10
const MAX_NAMED_CONTAINERS = 10

/** The container's name is not part of the key, because it may change whenever the container is recreated. */
const getKey = ({ host, image }: CheckedContainer) => `${host} ${image}`

export function formatContainer({ name, host }: Pick<CheckedContainer, 'name' | 'host'>): string {
  return `${name} on ${host}`
}

/** Returns one message about the containers whose update has not been announced yet, if there are any. */
export function announceOutdatedContainers(
  { containers = [], unread }: ImageReport,
  previous: AnnouncedDigests = {},
): { sentence?: string; announced: AnnouncedDigests } {
  const { outdated = [], unchecked = [] } = Object.groupBy(containers, ({ state }) => state)
  const announced = unread.length > 0 ? { ...previous } : {}
  for (const key of unchecked.map(getKey)) announced[key] = previous[key]
  for (const container of outdated) announced[getKey(container)] = container.availableDigest
  const fresh = outdated.filter((container) => announced[getKey(container)] !== previous[getKey(container)])
  if (fresh.length === 0) return { announced }
  const hosts = [...Map.groupBy(fresh, ({ host }) => host)].map(([host, group]) => {
    const names = group.map(({ name }) => name)
    return `${formatShortList(names, MAX_NAMED_CONTAINERS)} on ${host}`
  })
  const otherCount = outdated.length - fresh.length
  const sentences = [
    `${formatCount(fresh.length, 'container has', 'containers have')} a newer image: ${limitLines(hosts, MAX_NAMED_HOSTS).join('; ')}.`,
    otherCount > 0 && `${formatCount(otherCount, 'other is', 'others are')} still outdated.`,
    'To update a container, pull its image and recreate it.',
  ]
  return { sentence: sentences.filter(Boolean).join(' '), announced }
}

/** Counts the containers in each state. Returns undefined if there are none. */
export function summarizeContainers(containers: readonly CheckedContainer[] = []): string | undefined {
  if (containers.length === 0) return undefined
  const { current = [], outdated = [], unchecked = [] } = Object.groupBy(containers, ({ state }) => state)
  return `${formatCount(containers.length, 'Docker container')}: ${outdated.length} outdated, ${current.length} current, ${unchecked.length} unchecked.`
}

/** Returns a sentence for each of the Docker hosts that the last check did not read. */
export function describeUncheckedHosts(hosts: readonly { name: string }[], report: ImageReport | undefined): string[] {
  return hosts
    .filter(
      ({ name }) => report?.containers === undefined || report.unread.some(({ dockerHost }) => dockerHost === name),
    )
    .map(({ name }) => `The containers on ${name} have not been checked for updates.`)
}
