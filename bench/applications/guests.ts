export const GUEST_RANGE = '10.0.0.0/16'
export const PORTS = { http: 8080, https: 8443 }

export const getGuestAddress = (vmid: number) => `10.0.${Math.floor(vmid / 250)}.${1 + (vmid % 250)}`

/** A quarter of the applications use HTTPS. */
export const getGuestProtocol = (vmid: number) => (vmid % 4 === 0 ? 'https' : 'http')
