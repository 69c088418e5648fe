import { expect } from 'vitest'

// The reporter needs to know which file printed a warning while it was loading, but Vitest does not pass that on.
console.warn = (text, ...rest) =>
  console.error(/^\W*skip/i.test(String(text)) ? `${text}\n  in ${expect.getState().testPath}` : text, ...rest)
