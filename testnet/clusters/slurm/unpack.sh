#!/bin/sh
# Unpacks Debian's Slurm for the tests. Installing it would add accounts and services to this machine.
set -eu
target=${XDG_CACHE_HOME:-$HOME/.cache}/swarm-slurm
[ ! -d "$target" ] || exit 0
mkdir -p "${target%/*}"
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
plan=$(apt-get install --simulate --reinstall --no-install-recommends slurmctld slurmd slurm-client munge)
echo "$plan" | awk '$1 == "Inst" { print $2 }' | xargs apt-get download -qq -o APT::Sandbox::User=root
for package in *.deb; do dpkg -x "$package" root; done
for program in root/usr/sbin/*-wlm; do [ ! -e "$program" ] || ln -sf "${program##*/}" "${program%-wlm}"; done
mv root "$target"
