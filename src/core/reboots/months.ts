/**
 * Month abbreviations, starting with January, in the languages most common among Proxmox VE users. They are needed
 * because ssh forwards the caller's locale, and journalctl prints months in that locale. The source is glibc 2.36
 * (`abmon` in localedata/locales).
 */
const LOCALIZED_MONTH_NAMES = [
  'jan january janv jän januar ene gen ian jaan ιαν сту січ янв яну јан sty led xan urt ינו tammi 1月 1월 thg_1 de_gen',
  'feb febr févr fev fév veebr úno lut şub φεβ лют фев феб פבר helmi ots 2月 2월 thg_2 de_febr',
  'mar mär mars márc märts mrt bře μαρ сак бер мар מרץ maalis 3月 3월 thg_3 de_març',
  'apr avr abr avril april ápr dub kwi nis απρ кві кра апр אפר huhti api 4月 4월 thg_4 d’abr',
  'may mai maj mei maí máj mag kvě μαΐ май мая мај тра מאי touko 5月 5월 thg_5 de_maig',
  'jun juin juni jún jūn juuni giu čen cze haz iun xuñ ιουν июн юни јун чер чэр יונ kesä eka 6月 6월 thg_6 de_juny',
  'jul juil juli júl jūl juuli lug čec lip tem iul xul ιουλ июл юли јул лип ліп יול heinä uzt 7月 7월 thg_7 de_jul',
  'aug août ago aoû avg agu ágú srp sie ağu αυγ авг сер жні אוג elo abu 8月 8월 thg_8 d’ag',
  'sep sept set szept zář wrz eyl σεπ сен сеп вер ספט syys ira 9月 9월 thg_9 de_set',
  'oct okt ott out říj paź eki οκτ окт жов кас אוק loka urr 10月 10월 thg_10 d’oct',
  'nov nóv lis kas νοε ноя ное нов лис ліс נוב marras aza 11月 11월 thg_11 de_nov',
  'dec dez dic déc des dets pro gru ara δεκ дек дец гру сне דצמ joulu abe 12月 12월 thg_12 de_des',
]
const MONTHS = new Map(
  LOCALIZED_MONTH_NAMES.flatMap((names, index) => names.split(' ').map((name) => [name, index + 1] as const)),
)

/** Returns the number of a month, such as 12 for `Dec`, `déc.`, `дек` or `12月`. Returns undefined for unknown names. */
export function parseMonthName(monthName: string): number | undefined {
  return (
    MONTHS.get(monthName) ?? MONTHS.get(monthName.normalize('NFC').toLowerCase().replace(/\.$/, '').replace(' ', '_'))
  )
}
