import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'

const ROWS_PER_BLOCK = 4
/**
 * The number of rows at the top of a list that are always rendered, so that the browser's in-page search finds them.
 */
const ALWAYS_RENDERED_ROWS = 40
const ESTIMATED_ROW_PX = 64

type Props<Item> = { items: readonly Item[]; renderRow: (item: Item) => ComponentChildren }

/**
 * A list that renders only the rows near the viewport, so that long lists stay fast. `renderRow` must return an `li`.
 */
export function VirtualList<Item>({ items, renderRow }: Props<Item>) {
  return (
    <div>
      <ul>{items.slice(0, ALWAYS_RENDERED_ROWS).map(renderRow)}</ul>
      {renderLazyBlocks({ items, renderRow }, 'ul')}
    </div>
  )
}

/** The body of a table, which is rendered like a `VirtualList`. `renderRow` must return a `tr`. */
export function VirtualTableBody<Item>({ items, renderRow }: Props<Item>) {
  return (
    <>
      <tbody>{items.slice(0, ALWAYS_RENDERED_ROWS).map(renderRow)}</tbody>
      {renderLazyBlocks({ items, renderRow }, 'tbody')}
    </>
  )
}

function renderLazyBlocks<Item>({ items, renderRow }: Props<Item>, tag: 'ul' | 'tbody') {
  const blocks = []
  for (let start = ALWAYS_RENDERED_ROWS; start < items.length; start += ROWS_PER_BLOCK) {
    blocks.push(
      <RowBlock key={start} items={items.slice(start, start + ROWS_PER_BLOCK)} renderRow={renderRow} tag={tag} />,
    )
  }
  return blocks
}

const placeholderHeightSetters = new WeakMap<Element, (placeholderPx: number | undefined) => void>()
/** All `RowBlock` components share one observer, because each additional observer adds work to every frame. */
const observer = new IntersectionObserver(
  (entries) => {
    for (const { isIntersecting, target, boundingClientRect } of entries) {
      const shouldRender = isIntersecting || target.contains(document.activeElement)
      placeholderHeightSetters.get(target)?.(shouldRender ? undefined : boundingClientRect.height)
    }
  },
  { rootMargin: '100% 0px' },
)

function RowBlock<Item>({ items, renderRow, tag }: Props<Item> & { tag: 'ul' | 'tbody' }) {
  const list = useRef<HTMLUListElement & HTMLTableSectionElement>(null)
  /** The height that the block reserves while its rows are not rendered. */
  const [placeholderPx, setPlaceholderPx] = useState<number | undefined>(items.length * ESTIMATED_ROW_PX)
  useEffect(() => {
    const element = list.current
    if (element === null) return
    placeholderHeightSetters.set(element, setPlaceholderPx)
    observer.observe(element)
    return () => observer.unobserve(element)
  }, [])
  useLayoutEffect(() => {
    if (list.current) list.current.style.height = placeholderPx === undefined ? '' : `${placeholderPx}px`
  }, [placeholderPx])
  // The placeholder contains an empty row, because a `tbody` without rows has no height.
  if (tag === 'tbody') return <tbody ref={list}>{placeholderPx === undefined ? items.map(renderRow) : <tr />}</tbody>
  return (
    <ul ref={list} class="block">
      {placeholderPx === undefined && items.map(renderRow)}
    </ul>
  )
}
