#!/bin/bash
# One way from a bare Debian to the first answer. `run` starts this in namespaces of its own, and reads results from
# descriptor 3. The root is a fresh copy that does not see the checkout.
set -Eeuo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR
umask 022

: "${build:?}" "${packages:?}" "${version:?}" "${work:?}" "${bare:?}"
way=$1
here=$(dirname -- "$0")
root=$work/way/root
output=$work/way/output
home=/home/user
deb=tollgate_${version}_amd64.deb
tarball=tollgate-$version-linux-x86_64.tar.gz
environment=(PATH=/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive)
network=()

# ---- the root ----

make_root() {
	mkdir -p "$root" "$work/way/upper" "$work/way/scratch"
	mount -t overlay overlay -o "lowerdir=$bare,upperdir=$work/way/upper,workdir=$work/way/scratch" "$root"
	mount -t proc proc "$root/proc"
	cp /etc/resolv.conf /etc/hosts "$root/etc"
	cp "$work/sources.list" "$root/etc/apt"
	for name in http_proxy https_proxy no_proxy PIP_INDEX_URL CFLAGS; do
		[ -z "${!name:-}" ] || environment+=("$name=${!name}")
	done
	if [ -n "${NODE_EXTRA_CA_CERTS:-}" ]; then
		install -m 644 "$NODE_EXTRA_CA_CERTS" "$root/etc/node.pem"
		environment+=(NODE_EXTRA_CA_CERTS=/etc/node.pem)
	fi
	if [ -n "${PIP_CERT:-}" ]; then
		install -m 644 "$PIP_CERT" "$root/etc/pip.pem"
		environment+=(PIP_CERT=/etc/pip.pem)
	fi
	as_root 'useradd --create-home --uid 1000 user'
}

as_root() { "${network[@]}" chroot "$root" env -i "${environment[@]}" sh -ec "$1"; }
as_user() { "${network[@]}" chroot --userspec=user:user "$root" env -i -C $home HOME=$home "${environment[@]}" sh -ec "$1"; }
bring() { install -m 644 "$packages/$1" "$root/tmp"; }
apt_install() { as_root "apt-get -q update; apt-get -q install -y --no-install-recommends $*"; }

# From here on there is only a loopback of our own: port 8080 is free, and nothing can be fetched.
go_offline() {
	touch "$work/way/net"
	unshare --net="$work/way/net" ip link set lo up
	network=(nsenter --net="$work/way/net")
}

# ---- checks ----

start_clock() { started_us=${EPOCHREALTIME/[.,]/}; }
stop_clock() { tenths=$(((${EPOCHREALTIME/[.,]/} - started_us) / 100000)); }
contains() { grep -qE -- "$1" <<<"$2" || { echo "expected $1 in: $2" >&2 && false; }; }

start_until() { # PATTERN COMMAND...: leaves it running
	: >"$output"
	"${@:2}" >>"$output" 2>&1 &
	until grep -qE "$1" "$output"; do
		if ! kill -0 $! || [ "$SECONDS" -gt 3600 ]; then
			cat "$output"
			return 1
		fi
		sleep 0.1
	done
}

first_answer() { # COMMAND...: one that starts the gateway without a configuration
	go_offline
	start_until 'export OPENAI_API_KEY=' "$@"
	# Without a terminal, the gateway names the key's file.
	key=$(cat "${image:-$root}$(grep 'export OPENAI_API_KEY=' "$output" | cut -d"'" -f2)")
	contains '"role":"assistant","content":"[^"]' "$("${network[@]}" curl -sS --noproxy '*' --max-time 60 \
		http://127.0.0.1:8080/v1/chat/completions -H "Authorization: Bearer $key" -H 'Content-Type: application/json' \
		-d '{"model":"demo","messages":[{"role":"user","content":"Say hello."}]}')"
	stop_clock
}

check_files() { # PREFIX [EMULATOR]: its files are there, its links resolve, and each part that the SBOM names has its licence
	local share=$root$1/share name names
	ls "$share"/{man/man1/tollgate{,-run}.1*,bash-completion/*/tollgate,zsh/*/_tollgate,fish/*/tollgate.fish}
	cmp "$share/tollgate/embedder.table" "$build/embedder.table"
	cmp "$share/tollgate/encoder.model" "$build/encoder.model"
	"$here/../manual.py" check "$share"
	names=$(as_user "${2:-} $1/bin/tollgate features --sbom" |
		jq -r '.components[] | select(.properties[0].value != "shared") | .name')
	contains wolfssl "$names"
	for name in $names; do
		grep -qi copyright "$share/doc/tollgate/licenses/$name.txt"
	done
}

# ---- the ways ----

way_deb() {
	lintian --allow-root --fail-on error,warning "$packages/$deb"
	bring "$deb"
	start_clock
	apt_install "/tmp/$deb"
	first_answer as_user 'tollgate run'
	check_files /usr
	contains '^750 tollgate 600 root $' "$(as_root 'stat --printf "%a %G " /etc/tollgate /etc/tollgate/environment')"
	contains 'master_key.*status 1$' \
		"$(as_root 'set -a; . /etc/tollgate/environment; timeout 60 tollgate run 2>&1 || echo status $?' | tr -d '\n')"
	as_root "echo '# mine' >>/etc/tollgate/environment; dpkg -i /tmp/$deb; grep mine /etc/tollgate/environment"
	as_root 'dpkg --purge tollgate; test ! -e /etc/tollgate; ! dpkg-statoverride --list "/etc/tollgate*"'
}

way_tarball() {
	bring "$tarball"
	start_clock
	first_answer as_user "tar xf /tmp/$tarball; tollgate-$version/tollgate run"
	check_files "$home/tollgate-$version/usr"
}

way_arm64() {
	local archive=tollgate-$version-linux-arm64.tar.gz
	bring "$archive"
	apt_install qemu-user
	start_clock
	first_answer as_user "tar xf /tmp/$archive; qemu-aarch64 tollgate-$version/tollgate run"
	check_files "$home/tollgate-$version/usr" qemu-aarch64
}

# What a container runtime makes of the tarball's Dockerfile: these files, /proc, /dev and /etc/hosts, and nothing of Debian.
way_scratch() {
	local image=$work/way/tollgate-$version
	start_clock
	tar xf "$packages/$tarball" -C "$work/way"
	rmdir "$image/data" # It must be there, for Dockerfiles that copy it.
	mv "$image/volume/data" "$image"
	mount --mkdir -t proc proc "$image/proc"
	mount --mkdir --bind "$root/dev" "$image/dev"
	echo '127.0.0.1 gateway' >"$image/etc/hosts"
	in_image() { "${network[@]}" env -i unshare --root="$image" --wd=/data --setuid=65534 --setgid=65534 /usr/bin/tollgate "$@"; }
	first_answer in_image run
	# The gateway's refusal shows that the static program resolved the name.
	contains 401 "$(in_image status --url http://gateway:8080 --admin-key wrong 2>&1 || true)"
	cat >"$image/data/needs.yaml" <<-'END'
		admin: { master_key: only-checked-and-never-served }
		providers: [{ name: openai, kind: openai, credentials: [{ name: one, api_key: none }] }]
		models: [{ id: openai/gpt-4o-mini, provider: openai, upstream_model: gpt-4o-mini }]
		routing: { rules: [{ when: { time_of_day: "22:00-06:00 Europe/Berlin" }, use: { priority: cost } }] }
	END
	in_image check -c needs.yaml
}

way_npm() {
	bring "tollgate-$version.tgz"
	apt_install npm
	start_clock
	first_answer as_user "npx --yes --offline file:/tmp/tollgate-$version.tgz run"
	as_user "npm install --offline --global --prefix .local /tmp/tollgate-$version.tgz; .local/bin/tollgate --version"
	check_files "$home/.local/lib/node_modules/tollgate/dist"
}

# The unit under a real systemd and Debian's own kernel, in an emulated machine without a network.
way_service() {
	bring "$deb"
	apt_install systemd-sysv dbus linux-image-cloud-amd64 curl "/tmp/$deb"
	as_root "dpkg --purge tollgate; mv /tmp/$deb /opt/tollgate.deb" # its dependencies stay
	install "$here/service.sh" "$build/mockllm" "$root/opt"
	# The package contains these libraries, so the simulator brings its own.
	ldd "$build/mockllm" | awk '/simdjson|re2|absl/ { print $3 }' | xargs install -t "$root/opt"
	umount "$root/proc"
	mkfs.ext4 -q -d "$root" "$work/way/disk" 8G
	timeout 1800 qemu-system-x86_64 -cpu max -m 2G -nic none -nographic -no-reboot -kernel "$root/vmlinuz" \
		-initrd "$root/initrd.img" -drive "file=$work/way/disk,format=raw,if=virtio,cache=unsafe" \
		-append 'root=/dev/vda rw console=ttyS0 quiet panic=-1 systemd.run=/opt/service.sh' | tee "$output"
	grep -q '^the service passed' "$output"
}

# By the manual's own command. Each way from source needs it, and its time does not count.
install_toolchain() {
	local command
	command=$(grep -m 1 '^micromamba create' "$here/../../../../docs/internals/building.md")
	install "$(command -v micromamba)" "$root/usr/local/bin"
	install -m 644 "${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" "$root/etc/conda.pem"
	as_user "MAMBA_ROOT_PREFIX=$home/conda $command --yes --quiet --ssl-verify /etc/conda.pem"
	environment[0]=PATH=$home/conda/envs/tollgate/bin:${environment[0]#PATH=}
}

clone() {
	install_toolchain
	git init -q --bare --initial-branch=main "$root/srv/tollgate.git"
	git -C "$here" push -q "$root/srv/tollgate.git" "${REVISION:-HEAD}:refs/heads/main"
	chown -R 1000:1000 "$root/srv/tollgate.git"
	start_clock
	apt_install git make sudo
	printf 'user ALL=NOPASSWD: ALL\nDefaults !fqdn, !use_pty, env_keep+="*_proxy"\n' >"$root/etc/sudoers.d/user"
	as_user 'git clone file:///srv/tollgate.git'
}

way_run() {
	# It fetches and serves in one command, so it shares this machine's ports.
	local ports
	ports=$(python3 -c 'import socket
held = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
print("TOLLGATE_PORT=%d MOCKLLM_PORT=%d ISSUER_PORT=%d" % tuple(each.getsockname()[1] for each in held))')
	clone
	start_until 'Ctrl-C ends the demo' as_user "$ports make -C tollgate run"
	stop_clock
	contains 'A first request was served for 0.0' "$(cat "$output")"
}

way_test() {
	mount --rbind /dev "$root/dev" # for pseudo-terminals and shared memory
	mount --rbind /sys "$root/sys"
	clone
	# The kernel denies user namespaces in a chroot, unless its root is mounted on /.
	cd "$root"
	mount --no-canonicalize --move . /
	root=. as_user 'make -C tollgate test'
	stop_clock
}

way_install() {
	clone
	as_user "cd tollgate; make setup; make -j$(nproc) install PREFIX=$home/.local; cd; rm -rf tollgate /srv/tollgate.git/*"
	first_answer as_user '.local/bin/tollgate run'
	check_files "$home/.local"
}

declare -F "way_$way" || {
	echo "unknown way '$way', expected one of: $(compgen -A function way_ | cut -c5- | xargs)"
	exit 2
}
make_root
"way_$way"
printf 'passed  %-8s %s\n' "$way" "${tenths:+$((tenths / 10)).$((tenths % 10)) s}" >&3
