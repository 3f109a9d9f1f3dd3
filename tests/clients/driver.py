"""Does a job with the Python package for each line of JSON on stdin, as Driver.java does with the Java library."""

import json
import sys
from base64 import b64decode
from datetime import datetime
from types import SimpleNamespace

import strongroom
from strongroom.hold.v1.hold_service_pb2 import ReleaseHoldRequest, ReleaseHoldResponse
from strongroom.identity.v1.identity_service_pb2 import WhoAmIRequest, WhoAmIResponse

dockings: list[strongroom.Docking] = []


def run(job: SimpleNamespace) -> object:
    options = {name: value for name, value in vars(job).items() if name in ("silence_s", "patience_s", "passphrase")}
    client = strongroom.Client(job.context, job.who, **options)
    match job.job:
        case "take":
            times = [time and datetime.fromisoformat(time) for time in (job.start, job.end)]
            card = [strongroom.Recording(file, *times) for file in job.files]
            dockings[:] = [strongroom.Dock(client, "U1", job.state).take(job.device, card)]
            return [receipt.item for receipt in dockings[0].receipts.values()]
        case "clear":
            return len(dockings[0].clear())
        case "clear-with-secrets":
            return len(dockings[0].clear(secrets=True))
        case "finish":
            return dockings[0].finish(deleted=0)
        case "verify":
            return strongroom.verify_receipt(job.receipt.encode(), job.policies, job.file).item
        case "reissue":
            return strongroom.verify_receipt(b64decode(job.receipt), job.policies, job.file).content.decode()
        case "nodes":
            return [client.call(WhoAmIRequest(), WhoAmIResponse).node for _ in range(3)]
        case "request":
            return client.request_copy(job.items, {"reason": job.reason}).request_id
        case "approve":
            return list(client.approve(client.show_request(job.request)).missing)
        case "lines":
            return client.decision_lines(ReleaseHoldRequest(hold_id=job.hold, reason=job.reason))
        case "release":
            release = ReleaseHoldRequest(hold_id=job.hold, reason=job.reason)
            return client.decide(release, ReleaseHoldResponse, job.lines).hold.hold_id
        case "download":
            return [str(copy) for copy in client.download(job.request, job.to)]
        case "follow":
            cursors = []
            for event in client.events(job.after):
                cursors.append(event.cursor)
                if strongroom.id_bytes(job.until) in event.item_ids:
                    return cursors
    raise AssertionError(job)


for line in sys.stdin:
    try:
        answer = {"done": run(SimpleNamespace(**json.loads(line)))}
    except (strongroom.Error, OSError, ValueError) as error:
        answer = {"error": f"{type(error).__name__}: {error}"}
    print(json.dumps(answer), flush=True)
