# usage: isolate.sh COMMAND...
# Runs COMMAND as PID 1 of new user, mount, PID, UTS, IPC and network namespaces. Its root is an unprivileged user of the host,
# so a kubelet in there cannot change the host's cgroups, sysctls or network. Everything in there ends with COMMAND, or with
# the caller.
set -euo pipefail

missing() {
	echo "error: tests on real pods need $1; the other tests do not" >&2
	exit 1
}
[ "$(uname)" = Linux ] || missing Linux
[ "$(id -u)" = 0 ] || missing "root, to map a range of user IDs"
for program in unshare nsenter setpriv; do command -v $program >/dev/null || missing "$program, from util-linux"; done
unshare --user --mount --pid --net --fork --map-root-user --mount-proc true || missing "a kernel that allows user namespaces"

# The first process only holds the user namespace while its IDs are mapped.
coproc HOLDER { exec unshare --user sh -c 'echo; exec cat'; }
read -r <&"${HOLDER[0]}"
for map in uid_map gid_map; do
	echo "0 100000 65536" >"/proc/$HOLDER_PID/$map" || missing "the user and group IDs 100000 to 165535"
done
exec {namespace}<"/proc/$HOLDER_PID/ns/user"
kill "$HOLDER_PID"

exec nsenter "--user=/proc/self/fd/$namespace" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
	setpriv --pdeathsig KILL unshare --mount --pid --uts --ipc --net --kill-child --mount-proc "$@"
