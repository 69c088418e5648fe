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
export function LongList<Item>({ items, row }: Props<Item>) {
  return (
    <div>
      <ul>{items.slice(0, ALWAYS_RENDERED_ROWS).map(row)}</ul>
      {laterBlocks({ items, row }, 'ul')}
    </div>
  )
}

/** The body of a table, which is rendered like a `LongList`. `row` must return a `tr`. */
export function LongTableBody<Item>({ items, row }: Props<Item>) {
  return (
    <>
      <tbody>{items.slice(0, ALWAYS_RENDERED_ROWS).map(row)}</tbody>
      {laterBlocks({ items, row }, 'tbody')}
    </>
  )
}

function laterBlocks<Item>({ items, row }: Props<Item>, tag: 'ul' | 'tbody') {
  const blocks = []
  for (let start = ALWAYS_RENDERED_ROWS; start < items.length; start += ROWS_IN_BLOCK) {
    blocks.push(<RowBlock key={start} items={items.slice(start, start + ROWS_IN_BLOCK)} row={row} tag={tag} />)
  }
  return blocks
}

const placeholderHeightSetters = new WeakMap<Element, (emptyPx: number | undefined) => void>()
/** All blocks share one observer, because each observer costs time in every frame. */
const observer = new IntersectionObserver(
  (entries) => {
    for (const { isIntersecting, target, boundingClientRect } of entries) {
      const isDrawn = isIntersecting || target.contains(document.activeElement)
      placeholderHeightSetters.get(target)?.(isDrawn ? undefined : boundingClientRect.height)
    }
  },
  { rootMargin: '100% 0px' },
)

function RowBlock<Item>({ items, row, tag }: Props<Item> & { tag: 'ul' | 'tbody' }) {
  const list = useRef<HTMLUListElement & HTMLTableSectionElement>(null)
  /** The height that the block reserves while its rows are not rendered. */
  const [emptyPx, setEmptyPx] = useState<number | undefined>(items.length * ESTIMATED_ROW_PX)
  useEffect(() => {
    const element = list.current
    if (element === null) return
    placeholderHeightSetters.set(element, setEmptyPx)
    observer.observe(element)
    return () => observer.unobserve(element)
  }, [])
  useLayoutEffect(() => {
    if (list.current) list.current.style.height = emptyPx === undefined ? '' : `${emptyPx}px`
  }, [emptyPx])
  // A table body without a row has no height.
  if (tag === 'tbody') return <tbody ref={list}>{emptyPx === undefined ? items.map(row) : <tr />}</tbody>
  return (
    <ul ref={list} class="block">
      {emptyPx === undefined && items.map(row)}
    </ul>
  )
}
