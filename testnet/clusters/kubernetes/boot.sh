#!/bin/sh
# boot.sh FOLDER DNS-COMMAND…: runs a cluster of one node until stdin ends, and then removes FOLDER and its cgroups.
set -eu
folder=$1
cd "$folder"
controllers='cpu cpuacct cpuset memory devices freezer blkio pids name=systemd'

if [ $$ != 1 ]; then
  groups=
  trap 'for _ in 1 2 3 4 5; do find $groups -depth -type d -delete && break; sleep 1; done; rm -rf "$folder"' EXIT
  for c in $controllers; do
    group=/sys/fs/cgroup/${c#*=}$(sed -n "s/^[0-9]*:$c://p" /proc/self/cgroup)/${folder##*/}
    groups="$groups $group"
    mkdir "$group"
    # On a busy host, the whole cluster would otherwise get the CPU time of one process.
    [ "$c" != cpu ] || echo 8192 >"$group/cpu.shares"
    [ "$c" != cpuset ] || for f in cpus mems; do cat "$group/../cpuset.$f" >"$group/cpuset.$f"; done
  done
  (
    for group in $groups; do echo 0 >"$group/cgroup.procs"; done
    exec unshare -mnpfuiC --kill-child sh "$0" "$@"
  )
  exit
fi

shift
read -r pid _ </proc/self/stat
mount -t proc proc /proc
hostname node1
for d in /run /var/log /var/lib /sys/fs/cgroup; do mount -t tmpfs -o mode=755 tmpfs $d; done
mount --make-rshared /
for c in $controllers; do
  mkdir "/sys/fs/cgroup/${c#*=}"
  mount -t cgroup -o "$c" cgroup "/sys/fs/cgroup/${c#*=}"
done
# The kubelet would set these for the whole machine.
for s in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run)
  echo "${s#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${s%=*}"
done

ip link set lo up
ip link add eth0 type veth peer name unplugged
ip addr add "$NODE_IP/24" dev eth0
ip link set eth0 up
ip link set unplugged up
# The API server listens on its Service's address, so no kube-proxy is needed.
ip addr add "$API_IP/32" dev lo

daemon() { "$@" >"${1##*/}.log" 2>&1 & }
openssl genrsa -out accounts.key 2048
daemon etcd --data-dir /run/etcd
daemon containerd -c containerd.toml
daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --bind-address "$API_IP" --secure-port 443 \
  --advertise-address "$NODE_IP" --service-cluster-ip-range "${API_IP%.*}.0/24" --token-auth-file tokens.csv \
  --authorization-mode RBAC --allow-privileged --kubelet-preferred-address-types InternalIP \
  --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
  --service-account-issuer https://kubernetes.default.svc
(
  until kubectl get --raw /readyz >/dev/null 2>&1; do sleep 1; done
  daemon kubelet --config kubelet.json --kubeconfig kubeconfig --root-dir "$folder/kubelet" --node-ip "$NODE_IP"
  daemon kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
  daemon kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
    --service-account-private-key-file accounts.key --root-ca-file certs/apiserver.crt \
    --flex-volume-plugin-dir /run/plugins
  daemon "$@"
  echo "$pid" >pid.new
  mv pid.new pid
) &
exec tini cat
