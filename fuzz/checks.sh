# shellcheck shell=sh
# What the scripts that check the two simulations share. Such a script calls try() for each of its checks, and then
# no_such_check(). Its arguments are BUILD and the name of the check to run, or --list, which prints the names.
build=${1:?build folder, or --list}
wanted=${2-}
# A history frees many small blocks at once, and malloc() is faster if it may keep them all at hand.
export GLIBC_TUNABLES=glibc.malloc.tcache_count=2000
output=$(mktemp)
trap 'rm -f "$output" "$output.again"' EXIT
trap 'exit 1' INT TERM

try() { # NAME COMMAND...
	[ "$build" != --list ] || echo "$1"
	[ "$1" = "$wanted" ] || return 0
	shift
	if ("$@") >"$output" 2>&1; then
		printf '  %-8s%s: %s\n1 passed, 0 failed\n' PASS "$wanted" "$(tail -n 1 "$output")"
		exit 0
	fi
	printf '  %-8s%s\n' FAIL "$wanted"
	tail -n 200 "$output" | sed 's/^/    /'
	echo '0 passed, 1 failed'
	exit 1
}

no_such_check() {
	[ "$build" != --list ] || exit 0
	echo "$0: no check is called '$wanted'; --list prints their names" >&2
	exit 2
}
