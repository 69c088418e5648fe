const CIRCLE_PATH = 'M12 2a10 10 0 1 0 0 20a10 10 0 0 0 0-20'

/** Each state has its own shape, so that states can be distinguished without colour. */
const ICON_PATHS = {
  ok: `${CIRCLE_PATH}M8 12.5l3 3 5-6`,
  warning: 'M12 3 2 20.5h20zM12 10v4M12 17.2v.1',
  critical: 'M8 2h8l6 6v8l-6 6H8l-6-6V8zM9 9l6 6M15 9l-6 6',
  info: `${CIRCLE_PATH}M12 11v6M12 7.5v.1`,
  unknown: `${CIRCLE_PATH}M9 9.5a3 3 0 1 1 4.5 2.5c-1 .5-1.5 1-1.5 2M12 17.2v.1`,
  shield: 'M12 2 4 5v7c0 5 4 8.5 8 10 4-1.5 8-5 8-10V5z',
  pause: 'M9 5v14M15 5v14',
  eye: 'M2 12c5-9 15-9 20 0-5 9-15 9-20 0M12 10a2 2 0 1 0 0 4 2 2 0 0 0 0-4',
  pulse: 'M2 12h5l3-8 4 16 3-8h5',
  hosts: 'M3 4h18v6H3zM3 14h18v6H3zM7 7h.1M7 17h.1',
  bell: 'M4 17h16l-2-3V9A6 6 0 0 0 6 9v5zM10 21h4',
  box: 'M12 2 3 7v10l9 5 9-5V7zM3 7l9 5 9-5M12 12v10',
  grid: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z',
  external: 'M7 17 17 7M8 7h9v9',
  chevron: 'M6 9l6 6 6-6',
  bolt: 'M13 2 4 14h7l-1 8 10-12h-8z',
  archive: 'M3 4h18v5H3zM5 9v11h14V9M10 13h4',
  disks: 'M4 6c0-4 16-4 16 0v12c0 4-16 4-16 0zM4 6c0 4 16 4 16 0M4 12c0 4 16 4 16 0',
  book: 'M12 6C10 4 6 4 3 4v14c3 0 7 0 9 2 2-2 6-2 9-2V4c-3 0-7 0-9 2v14',
  more: 'M4 7h16M4 12h16M4 17h16',
  list: 'M9 6h12M9 12h12M9 18h12M4 6h.1M4 12h.1M4 18h.1',
} as const

export type IconName = keyof typeof ICON_PATHS

/** A decorative icon. It is hidden from screen readers, because the adjacent text has the same meaning. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={ICON_PATHS[name]} />
    </svg>
  )
}
