#!/usr/bin/env bash
# Runs a command while Debian's Ceph serves S3 on loopback, and names the gateway in STRONGROOM_TEST_S3. One monitor, one OSD in
# memory and no authentication inside: only the gateway's Object Lock is of interest.
#
#   tests/machines/ceph.sh COMMAND...
set -euo pipefail

folder=$(mktemp -d)
pids=()
trap 'kill -KILL "${pids[@]}" 2>/dev/null; wait 2>/dev/null; rm -rf "$folder"' EXIT
export CEPH_CONF=$folder/ceph.conf
host=127.0.41.250
id=$(cat /proc/sys/kernel/random/uuid)

start() {
    "$@" >"$folder/$1.log" 2>&1 &
    pids+=($!)
}

mkdir "$folder"/{mon,osd,rgw}
cat >"$CEPH_CONF" <<END
[global]
fsid = $id
mon host = v2:$host:3300
public addr = $host
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = $folder
log file = $folder/\$name.log
mon data = $folder/mon
mon data avail crit = 1
osd data = $folder/osd
osd objectstore = memstore
memstore device bytes = 2000000000
osd crush chooseleaf type = 0
osd pool default size = 1
osd pool default pg num = 1
osd pool default pg autoscale mode = off
rgw data = $folder/rgw
rgw frontends = beast endpoint=$host:7480
END
monmaptool --create --fsid "$id" --addv a "[v2:$host:3300]" "$folder/map" >/dev/null
ceph-mon --mkfs --id a --monmap "$folder/map"
start ceph-mon -f --id a
timeout 60 ceph osd create >/dev/null
ceph-osd --mkfs --id 0
start ceph-osd -f --id 0
timeout 300 radosgw-admin user create --uid test --display-name test --access-key strongroom --secret-key strongroom-secret >/dev/null
start radosgw -f --name client.admin
timeout 120 bash -c "until (: </dev/tcp/$host/7480) 2>/dev/null; do sleep 1; done" || { tail "$folder"/*.log && exit 1; }
STRONGROOM_TEST_S3=http://$host:7480 "$@"
