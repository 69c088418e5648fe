/** Reports whether an address, or the name `localhost`, refers to the machine itself. */
export const isLoopback = (address: string) => /^(?:127\.|::1$|localhost$)/.test(address)
