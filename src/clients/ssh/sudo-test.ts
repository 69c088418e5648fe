// `sudo -l COMMAND` also succeeds for a command that needs a password, so the rules that `sudo -l` lists are evaluated
// too. This follows sudoers(5).

/**
 * Prints a line for each command that may run as root: 1 if it needs no password, its path, and its arguments. A tag
 * such as NOPASSWD applies to the rest of its line.
 */
const LIST_RULES = String.raw`LC_ALL=C sudo -n -l | GROUPS_OF_USER=" $(id -Gn) " awk '
  /!authenticate/ { never = 1 }
  match($0, /exempt_group=[^, ]+/) && index(ENVIRON["GROUPS_OF_USER"], " " substr($0, RSTART + 13, RLENGTH - 13) " ") { exempt = 1 }
  /^ *[(]([^):]*, *)?(ALL|root|#0|[%+][^,):]*) *[,):]/ {
    sub(/^ *[(][^)]*[)] */, "")
    gsub(/\\,/, "\001")
    free = never
    count = split($0, rules, ", ")
    for (i = 1; i <= count; i++) {
      rule = rules[i]
      if (rule ~ /PASSWD: /) free = rule ~ /NOPASSWD: /
      sub(/^([A-Z_]+: |[A-Z_]+=[^ ]* |sha[0-9]+:[^ ]* )*/, "", rule)
      gsub("\001", ",", rule)
      print (free || exempt), rule
    }
  }'`

/**
 * Defines tests of a rule's `$path` and `$pattern` against the command. A path is a file, a folder, a wildcard or a regular
 * expression. As in sudo, a link to the program counts if it has the same name.
 */
const MATCHERS = `name=\${program##*/} arguments="$*"
matches_path() {
  case $path in
    ALL | "$program") return 0 ;;
    ^*) printf '%s\\n' "$program" | grep -Eq -e "$path"; return ;;
    */) path=$path$name ;;
  esac
  for file in $path; do [ "\${file##*/}" = "$name" ] && [ "$file" -ef "$program" ] && return 0; done
  return 1
}
matches_arguments() {
  case $pattern in
    '') ;;
    '""') [ -z "$arguments" ] ;;
    ^*) printf '%s\\n' "$arguments" | grep -Eq -e "$pattern" ;;
    *) case $arguments in $pattern) ;; *) false ;; esac ;;
  esac
}`

/**
 * Shell code that calls `refuse` unless sudo would run `$program` with the arguments `$@` without a password. It never
 * runs the program. The last matching rule decides, and sudo asks no password of uid 0.
 */
export const SUDO_TEST = `${MATCHERS}
needs_no_password() {
  [ "$(id -u)" = 0 ] || ${LIST_RULES} | {
    allowed=0
    while read -r free path pattern; do
      if matches_path && matches_arguments; then allowed=$free; fi
    done
    [ "$allowed" = 1 ]
  }
}
sudo -n -l -- "$program" "$@" >/dev/null 2>&1 && needs_no_password ||
  refuse "sudo does not let $(id -un) run $program without a password"`
