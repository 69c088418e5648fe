import { expect } from 'vitest'

// Vitest does not say which file wrote a warning while it was being loaded, and the reporter needs to know.
console.warn = (text, ...rest) =>
  console.error(/^\W*skip/i.test(String(text)) ? `${text}\n  in ${expect.getState().testPath}` : text, ...rest)
