import { type CheckedImage, describeNewerTags, hasUpdate, type ImageReport } from '../../core/images/types.ts'
import { count } from '../../core/phrase.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'

const INDENT = ' '.repeat('cannot tell  '.length)

/**
 * Renders the images that need attention, followed by the counts. Lines are not wrapped, so that they can be copied.
 */
export function renderImages({ images, skipped, unread }: ImageReport, isAll: boolean, { paint }: Canvas): string {
  const entry = (label: string, style: Style, what: string, details: readonly (string | undefined)[]) => [
    `${paint(style, label.padEnd(INDENT.length))}${sanitizeLine(what)}`,
    ...details.flatMap((detail) => (detail === undefined ? [] : [`${INDENT}${sanitizeLine(detail)}`])),
  ]
  const listed = (label: string, style: Style, some: readonly CheckedImage[]) =>
    some.flatMap((each) =>
      entry(label, style, each.image, [
        each.why ?? (each.updatesUnknown && `Could not check for updates. ${each.updatesUnknown}`),
        ...updateDetails(each),
        ...each.places,
      ]),
    )
  const { exists = [], missing = [], unknown = [] } = Object.groupBy(images, ({ state }) => state)
  const outdated = exists.filter(hasUpdate)
  const unclear = exists.filter(({ updatesUnknown }) => updatesUnknown !== undefined)
  const lines = [
    ...listed('missing', 'red', missing),
    ...listed('cannot tell', 'yellow', unknown),
    ...unread.flatMap(({ place, why }) => entry('cannot tell', 'yellow', place, [why])),
    ...listed('cannot tell', 'yellow', unclear),
    ...listed('update', 'yellow', outdated),
    ...listed(
      'exists',
      'green',
      exists.filter((each) => isAll && !hasUpdate(each) && each.updatesUnknown === undefined),
    ),
    ...(isAll ? skipped : []).flatMap(({ place, why }) => entry('skipped', 'dim', why, [place])),
  ]
  const summary = [
    images.length === 0
      ? 'No image references to check.'
      : `${count(images.length, 'image')}: ${exists.length} found, ${missing.length} missing, ${unknown.length} unknown.`,
    outdated.length > 0 && `${count(outdated.length, 'has', 'have')} an update.`,
    unclear.length > 0 && `Could not check ${count(unclear.length, 'image')} for updates.`,
    unread.length > 0 && `${count(unread.length, 'source')} could not be read.`,
    skipped.length > 0 && `${skipped.length} skipped${isAll ? '' : ' (see --all)'}.`,
  ]
  return [...lines, '', summary.filter(Boolean).join(' ')].join('\n').trimStart()
}

function updateDetails(image: CheckedImage): (string | undefined)[] {
  const { isPinOutdated, digest, link } = image
  if (!hasUpdate(image)) return []
  return [describeNewerTags(image), isPinOutdated ? `Its tag now points to ${digest}.` : undefined, link]
}
