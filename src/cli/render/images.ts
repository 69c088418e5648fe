import { formatCount } from '../../core/format.ts'
import { formatContainer, summarizeContainers } from '../../core/images/containers.ts'
import {
  type CheckedContainer,
  type CheckedImage,
  describeNewerTags,
  hasUpdate,
  type ImageReport,
} from '../../core/images/types.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'

const INDENT = ' '.repeat('cannot tell  '.length)

/**
 * Renders the image references that need attention, followed by a summary. Lines are not wrapped, so that they can be
 * copied.
 */
export function renderImages(
  { images, containers = [], skipped, unread }: ImageReport,
  showAll: boolean,
  { paint }: Canvas,
): string {
  const formatEntry = (label: string, style: Style, subject: string, details: readonly (string | undefined)[]) => [
    `${paint(style, label.padEnd(INDENT.length))}${sanitizeLine(subject)}`,
    ...details.flatMap((detail) => (detail === undefined ? [] : [`${INDENT}${sanitizeLine(detail)}`])),
  ]
  const formatImages = (label: string, style: Style, group: readonly CheckedImage[]) =>
    group.flatMap((image) =>
      formatEntry(label, style, image.image, [
        image.why ?? (image.updatesUnknown && `Could not check for updates. ${image.updatesUnknown}`),
        ...listUpdateDetails(image),
        ...image.places,
      ]),
    )
  const formatContainers = (state: CheckedContainer['state'], style: Style) =>
    containers
      .filter((container) => container.state === state)
      .flatMap((container) => formatEntry(state, style, formatContainer(container), [container.image, container.why]))
  const { exists = [], missing = [], unknown = [] } = Object.groupBy(images, ({ state }) => state)
  const outdated = exists.filter(hasUpdate)
  const withUnknownUpdates = exists.filter(({ updatesUnknown }) => updatesUnknown !== undefined)
  const lines = [
    ...formatImages('missing', 'red', missing),
    ...formatImages('cannot tell', 'yellow', unknown),
    ...unread.flatMap(({ place, why, dockerHost }) =>
      formatEntry(dockerHost ? 'unchecked' : 'cannot tell', 'yellow', place, [why]),
    ),
    ...formatImages('cannot tell', 'yellow', withUnknownUpdates),
    ...formatImages('update', 'yellow', outdated),
    ...formatContainers('outdated', 'yellow'),
    ...formatContainers('unchecked', 'yellow'),
    ...(showAll ? formatContainers('current', 'green') : []),
    ...formatImages(
      'exists',
      'green',
      exists.filter((image) => showAll && !hasUpdate(image) && image.updatesUnknown === undefined),
    ),
    ...(showAll ? skipped : []).flatMap(({ place, why }) => formatEntry('skipped', 'dim', why, [place])),
  ]
  const summary = [
    images.length === 0
      ? 'No image references to check.'
      : `${formatCount(images.length, 'image')}: ${exists.length} found, ${missing.length} missing, ${unknown.length} unknown.`,
    outdated.length > 0 && `${formatCount(outdated.length, 'has', 'have')} an update.`,
    withUnknownUpdates.length > 0 && `Could not check ${formatCount(withUnknownUpdates.length, 'image')} for updates.`,
    unread.length > 0 && `Could not scan ${formatCount(unread.length, 'source')}.`,
    skipped.length > 0 && `${skipped.length} skipped${showAll ? '' : ' (see --all)'}.`,
  ]
  return [...lines, '', summary.filter(Boolean).join(' '), summarizeContainers(containers) ?? ''].join('\n').trim()
}

function listUpdateDetails(image: CheckedImage): (string | undefined)[] {
  const { isPinOutdated, digest, link } = image
  if (!hasUpdate(image)) return []
  return [describeNewerTags(image), isPinOutdated ? `Its tag now points to ${digest}.` : undefined, link]
}
