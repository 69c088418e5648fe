import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'

const ROWS_IN_BLOCK = 4
/** This many rows are always rendered, so that the browser's search finds them. */
const ALWAYS_RENDERED_ROWS = 40
const ESTIMATED_ROW_PX = 64

type Props<Item> = { items: readonly Item[]; row: (item: Item) => ComponentChildren }

/**
 * A list that renders only the rows near the viewport, so that a thousand rows cost no more than a hundred. `row` must
 * return an `li`.
 */
export function VirtualList<Item>({ items, row }: Props<Item>) {
  return (
    <div>
      <ul>{items.slice(0, ALWAYS_RENDERED_ROWS).map(row)}</ul>
      {renderLazyBlocks({ items, row }, 'ul')}
    </div>
  )
}

/** The body of a table, which is rendered like a `VirtualList`. `row` must return a `tr`. */
export function VirtualTableBody<Item>({ items, row }: Props<Item>) {
  return (
    <>
      <tbody>{items.slice(0, ALWAYS_RENDERED_ROWS).map(row)}</tbody>
      {renderLazyBlocks({ items, row }, 'tbody')}
    </>
  )
}

function renderLazyBlocks<Item>({ items, row }: Props<Item>, tag: 'ul' | 'tbody') {
  const blocks = []
  for (let start = ALWAYS_RENDERED_ROWS; start < items.length; start += ROWS_IN_BLOCK) {
    blocks.push(<RowBlock key={start} items={items.slice(start, start + ROWS_IN_BLOCK)} row={row} tag={tag} />)
  }
  return blocks
}

const placeholderHeightSetters = new WeakMap<Element, (placeholderPx: number | undefined) => void>()
/** All blocks share one observer, because each observer costs time in every frame. */
const observer = new IntersectionObserver(
  (entries) => {
    for (const { isIntersecting, target, boundingClientRect } of entries) {
      const shouldRender = isIntersecting || target.contains(document.activeElement)
      placeholderHeightSetters.get(target)?.(shouldRender ? undefined : boundingClientRect.height)
    }
  },
  { rootMargin: '100% 0px' },
)

function RowBlock<Item>({ items, row, tag }: Props<Item> & { tag: 'ul' | 'tbody' }) {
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
  // A table body without a row has no height.
  if (tag === 'tbody') return <tbody ref={list}>{placeholderPx === undefined ? items.map(row) : <tr />}</tbody>
  return (
    <ul ref={list} class="block">
      {placeholderPx === undefined && items.map(row)}
    </ul>
  )
}
