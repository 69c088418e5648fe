/** Why a body is too large: how large it is, where that is known, and what is taken. */
export function bodyTooLarge(bytes: number | undefined, maxBytes: number): string {
  const max = grouped(maxBytes)
  if (bytes === undefined) return `The body of the request is larger than ${max} bytes`
  return `The body of the request has ${grouped(bytes)} bytes, and at most ${max} are taken`
}

/** `4,194,304` */
export function grouped(count: number): string {
  return count.toLocaleString('en')
}
