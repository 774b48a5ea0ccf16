#!/bin/bash
# udhcpc calls this with a DHCP lease in its variables. Only the address, one router and the name servers are used.
set -f
. /usr/lib/swarm-image/operator-input.sh
[[ $1 = bound || $1 = renew ]] || exit 0
is_address "$ip" && [[ ${mask:=24} =~ ^[0-9]{1,2}$ ]] || exit 1
address=$ip/$mask
gateway=${router%% *}
is_address "$gateway" || gateway=''
dns=$(for server in $dns; do ! is_address "$server" || echo "$server"; done)
use_network "$interface"
