/**
 * The phrases by which the drivers recognize an error of a fence agent, ipmitool or Net-SNMP. None of them has room for
 * a name. If two begin alike, the longer one comes first.
 */
const PHRASES = [
  /have to set login password|correct privileges|Returned \d{1,3}: |Timeout|Unknown host/,
  /Authentication failure|Unknown user name|Decryption error|authorizationError/,
  /Reason: \(?(?:noAccess|notWritable|noSuchName|readOnly)|Cannot run command |snmp(?:get|set|walk)/,
  /in eaton_set_device|KeyError|Please use '-h' for usage|Unrecognised action/,
  /Connection (?:timed out|lost|refused)|Timed out waiting to power|No route to host|Network is unreachable/,
  /Unable to (?:connect\/login|obtain correct plug status|send RAW command |establish IPMI v2)|rsp=0x(?:c1|d4)/,
  /RAKP 2 HMAC is invalid|unauthorized name|insufficient resources|Error in open session response/,
  /invalid (?:authentication|integrity|confidentiality) algorithm|no matching cipher suite|is not what we requested/,
  /(?:unauthorized|invalid) role|Privilege Level to (?:CALLBACK|USER|OPERATOR|ADMINISTRATOR|OEM) failed:/,
  /Get Auth Capabilities error|no response from RAKP/,
  /\bstatus:\s*(?:on|off|unknown)\b|usage:?|error|invalid|unknown|unrecognized|traceback|not found|fail/,
]

const ANY_PHRASE = new RegExp(`(${PHRASES.map(({ source }) => source).join('|')})`, 'i')

/** Replaces everything with `…`, except the phrases that a replay needs to arrive at the same error code. */
export function keepErrorPhrases(message: string): string {
  // The separator is a group, so every second piece is a phrase.
  const pieces = message.split(ANY_PHRASE)
  return pieces.map((piece, index) => (index % 2 === 1 || piece === '' ? piece : '…')).join('')
}
