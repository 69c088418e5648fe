import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'

/** The sizes to try, as fractions of the full one. Smaller text could not be read from a distance. */
const SCALES = [1, 0.95, 0.9, 0.85, 0.8, 0.75, 0.7]

/** Holds the columns of a wall display. Nobody scrolls there, so the page shrinks if they would not fit. */
export function Wall({ children }: { children: ComponentChildren }) {
  useEffect(() => {
    let frame = 0
    // An observer must not resize what it observes, so the work waits for the next frame.
    const scheduleFit = () => {
      cancelAnimationFrame(frame)
      frame = requestAnimationFrame(fitToScreen)
    }
    const observer = new ResizeObserver(scheduleFit)
    observer.observe(document.body)
    addEventListener('resize', scheduleFit)
    return () => {
      observer.disconnect()
      removeEventListener('resize', scheduleFit)
      cancelAnimationFrame(frame)
      document.documentElement.style.removeProperty('--scale')
    }
  }, [])
  return <div class="wall">{children}</div>
}

function fitToScreen(): void {
  const root = document.documentElement
  for (const scale of SCALES) {
    root.style.setProperty('--scale', String(scale))
    if (root.scrollHeight <= root.clientHeight) return
  }
}
