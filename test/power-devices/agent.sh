#!/bin/bash
# A fence agent (options on standard input) or, with arguments, a user's own program, for the device in agent-device.ts.
if [ $# -gt 0 ]; then
  action=$1 plug=$2 refused=77 unreachable=69
else
  refused=3 unreachable=4
  while IFS='=' read -r key value; do
    case $key in action | plug | ip | ipport | password) printf -v "$key" %s "$value" ;; esac
  done
fi
exec 3<>"/dev/tcp/$ip/$ipport" || exit $unreachable
echo "$password $action $plug" >&3
read -r answer <&3 || exit $unreachable
[ "$answer" = denied ] && exit $refused
[ "$answer" = unknown ] && exit 12
[ $# = 0 ] && [ "$answer" = off ] && exit 2
echo "$answer"
