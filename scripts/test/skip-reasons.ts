import { expect } from 'vitest'

// Append the path of the test file to warnings about skipped tests. The reporter needs the path, and Vitest does not
// provide it for output that is printed while a file is loading.
console.warn = (text, ...rest) =>
  console.error(/^\W*skip/i.test(String(text)) ? `${text}\n  in ${expect.getState().testPath}` : text, ...rest)
