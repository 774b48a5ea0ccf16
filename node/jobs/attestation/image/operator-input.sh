# Parses what the operator and the operator's network supply. It is only ever data. init.sh and lease.sh source this.

is_address() {
  local part='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
  [[ $1 =~ ^$part\.$part\.$part\.$part$ ]]
}

# is_token FILE: also with a byte order mark or in UTF-16, as Windows saves it and the node reads it.
is_token() {
  [ "$(stat -c %s "$1")" -le 8192 ] &&
    [ "$(LC_ALL=C tr -d '\0\377\376\357\273\277\r\n' < "$1" | grep -acxE ' *swarm-token-[A-Za-z0-9]+ *')" = 1 ]
}

# read_network FILE: sets address, gateway, dns and mac. Fails on any other line, and without an address.
read_network() {
  local line value
  address='' gateway='' dns='' mac=''
  [ "$(stat -c %s "$1")" -le 1024 ] || return 1
  while IFS= read -r line || [ -n "$line" ]; do
    line=${line%$'\r'}
    value=${line#*=}
    case $line in
      '') ;;
      address=*) is_address "${value%/*}" && [[ $value =~ /(3[0-2]|[12]?[0-9])$ ]] && address=$value ;;
      gateway=*) is_address "$value" && gateway=$value ;;
      dns=*) is_address "$value" && dns+=" $value" ;;
      mac=*) [[ $value =~ ^([0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2}$ ]] && mac=${value,,} ;;
      *) false ;;
    esac || return 1
  done < "$1"
  [ -n "$address" ]
}

# use_network LINK: applies address, gateway and dns.
use_network() {
  local server
  ip address replace "$address" dev "$1" || return 1
  [ -z "$gateway" ] || ip route replace default via "$gateway" dev "$1" onlink || return 1
  # The lease of a second network card may have no name servers.
  [ -z "$dns" ] || for server in $dns; do echo "nameserver $server"; done > /run/resolv.conf
}
