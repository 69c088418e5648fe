/** Thrown if the lab cannot run, for example because a port is in use, a child process fails or addresses run out. */
export class LabError extends Error {
  override name = 'LabError'
  readonly code: 'address-in-use' | 'cannot-listen' | 'cannot-hang' | 'bad-options'

  constructor(code: LabError['code'], message: string) {
    super(message)
    this.code = code
  }
}
