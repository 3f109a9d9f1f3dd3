#!/usr/bin/env bash
# Runs a command where programs for aarch64 start by themselves, under QEMU, on an ARMv8.0 processor. The emulator is
# registered in a user namespace of its own, which needs Linux 6.7.
#
#   sudo scripts/cross.sh aarch64 tests/machines/emulated.sh COMMAND...
set -euo pipefail
emulator=$("$(dirname "$0")/../../scripts/tools.sh" qemu-user-static)/bin/qemu-aarch64-static
export QEMU_LD_PREFIX=$CROSS_SYSROOT QEMU_CPU=cortex-a72

# The namespace has the same users as this machine. Only a process outside it may say so.
coproc holder { exec unshare --user sh -c 'echo made && exec cat'; }
read -r <&"${holder[0]}"
# shellcheck disable=SC2154 # coproc sets it.
for map in uid_map gid_map; do echo '0 0 65536' >"/proc/$holder_PID/$map"; done
# The beginning of an ELF file for aarch64, and which of its bits count.
magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
# shellcheck disable=SC2016 # The inner shell expands these.
nsenter --user --target "$holder_PID" unshare --mount bash -ec '
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    echo "$0" >/proc/sys/fs/binfmt_misc/register
    exec "$@"' ":aarch64:M::$magic:$mask:$emulator:F" "$@"
