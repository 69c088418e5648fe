#!/bin/bash
# Runs ipmitool as fence_ipmilan does, without the cost of starting Python. test/peers/ipmi.test.ts has the real agent.
while read -r line; do printf -v "${line%%=*}" %s "${line#*=}"; done
said=$(IPMI_PASSWORD=$password "$ipmitool_path" -I lanplus -H "$ip" -p "$ipport" -U "$username" -E -C "$cipher" \
  -L "$privlvl" -N 3 chassis power "$action") || exit 1
[ "$said" != 'Chassis Power is off' ] || { echo 'Status: OFF'; exit 2; }
