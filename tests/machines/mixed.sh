#!/usr/bin/env bash
# One cluster of nodes for x86-64 and for aarch64: each kind reads and decides what the other has written. The
# aarch64 programs have pages of 64 KiB, as Kunpeng's systems do.
#
#   sudo scripts/cross.sh aarch64 tests/machines/emulated.sh tests/machines/mixed.sh X86_BINARY AARCH64_BINARY
set -euo pipefail
if [ $$ != 1 ]; then exec unshare --net --pid --mount-proc --kill-child "$0" "$@"; fi
x86=$(realpath "$1") arm=$(realpath "$2")
# shellcheck source=tests/machines/root.sh
source "$(dirname "$0")/root.sh"
cd "$folder"
ip link set lo up
# glibc's loader uses the rest of its last page, and QEMU 7.2 maps only 4 KiB of that. So a copy of it asks for the whole page.
mkdir -p root/lib
cp -aL "$QEMU_LD_PREFIX/lib64" root/
ln -s ../lib64/ld-2.28.so root/lib/ld-linux-aarch64.so.1
python3 - root/lib64/ld-2.28.so <<'PYTHON'
import struct, sys
with open(sys.argv[1], "r+b") as file:
    head = bytearray(file.read(4096))
    for at in range(64, 64 + 56 * head[56], 56):
        kind, flags, _, address, _, _, size = struct.unpack_from("<IIQQQQQ", head, at)
        if kind == 1 and flags & 2:
            struct.pack_into("<Q", head, at + 40, size + -(address + size) % 65536)
    file.seek(0)
    file.write(head)
PYTHON
export QEMU_LD_PREFIX=$folder/root QEMU_PAGESIZE=65536
[ "$("$CROSS_SYSROOT/usr/bin/getconf" PAGESIZE)" = 65536 ] || fail "the pages are not of 64 KiB"
export STRONGROOM_CONTEXT=$folder/cluster/context.toml

# store CLIENT NAME
store() {
    head -c 9M /dev/urandom >"$2"
    "$1" ingest "$2" --device D1 --unit U1 || fail "$2 was not stored"
}

requests=0
# fetch CLIENT NAME...
fetch() {
    local name
    for name in "${@:2}"; do
        requests=$((requests + 1))
        "$1" verify "$name" --policy cluster/policy.tlog-policy || fail "the receipt of $name does not verify"
        "$1" --as legal request submit --act copy --item "$name" --reason 复议
        "$1" --as approver request approve "REQ-$requests" --yes
        "$1" --as archivist copy-out "REQ-$requests" --to "out-$requests" || fail "$name was not read"
        cmp "$name" "$(find "out-$requests" -name "*$name")" || fail "$name came out different"
    done
}

# become BINARY NODE...
become() {
    "$x86" dev stop --dir cluster "${@:2}"
    "$1" dev start --dir cluster "${@:2}" || fail "${*:2} did not start as $1"
}

"$x86" dev up --dir cluster --nodes 3 --scheme 2+1 --no-console
store "$x86" before.mp4
become "$arm" n2
grep -a qemu "/proc/$(cat cluster/nodes/n2/pid)/cmdline" || fail "n2 is not emulated"
store "$arm" mixed.mp4
fetch "$x86" before.mp4 mixed.mp4
# A node whose rows differ from the voters' ends at its next comparison, which comes every ten seconds.
sleep 25
[ "$("$x86" cluster status | grep -c '^n[0-9] .* healthy')" = 3 ] || fail "a node is not healthy"
say "an aarch64 node has opened an x86-64 node's disks, and serves among the others"

become "$arm" n1 n3
store "$x86" arm.mp4
"$x86" dev kill --dir cluster n1
fetch "$arm" before.mp4 arm.mp4
say "aarch64 nodes decode what x86-64 has encoded"

"$x86" dev start --dir cluster n1
become "$x86" n2 n3
"$x86" dev kill --dir cluster n2
fetch "$x86" arm.mp4
if grep 'replicas differ\|differ from those of most voters' cluster/nodes/*/node.log; then fail "the replicas differ"; fi
say "x86-64 nodes decode what aarch64 has encoded; all of it works"
