#!/bin/bash
# Plays a fence agent, ipmitool or an owner's command, depending on the name of its copy. replay.ts writes the recorded
# answers beside it. They come from strangers, so they are only ever read as data.
cd "${0%/*}" || exit 1
case ${0##*/} in
  agent)
    while IFS='=' read -r key value; do
      case $key in action | plug) printf -v "$key" %s "$value" ;; esac
    done
    request="agent $action $plug"
    ;;
  ipmitool) arguments=$* request="ipmitool ${arguments##* -v }" ;;
  *) request="command $WATCHDOG_ACTION $WATCHDOG_OUTLET" ;;
esac
for number in $(grep -nxF -- "${request% }" requests | cut -d: -f1); do
  [ -e "$number.used" ] || break
done
[ -n "$number" ] || exit 1
: >"$number.used"
cat "$number.stdout"
cat "$number.stderr" >&2
exit "$(<"$number.status")"
