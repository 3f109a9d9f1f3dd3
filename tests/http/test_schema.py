"""schemathesis finds no server error and no answer outside the OpenAPI document, in any call.

    STRONGROOM_TEST_BINARY=path/to/strongroom [STRONGROOM_EXAMPLES=20] pytest tests/http/test_schema.py

Every run generates the same requests. Most would stop at an unknown name or at the role, so each is sent again with
names that exist, and as a role that may make the call.
"""

import copy
import json
import os

import hypothesis
import jsonschema_rs
import requests
import schemathesis
from api import envelope, hexed, keyed, opened, running
from hypothesis import strategies
from schemathesis import GenerationMode, checks
from trial import PATIENCE_SECONDS

EXAMPLES = int(os.environ.get("STRONGROOM_EXAMPLES", "1"))
ROLES = "legal custodian ops security archivist head auditor inspector secrecy station unit-head recorder console"
JSON, STREAM = "application/json", "application/connect+json"
CHECKS = [checks.not_a_server_error, checks.content_type_conformance]
# A node would connect to the generated address, or write into the generated folder.
NEVER_SENT = {"address", "settings", "timeAuthorityUrl"}
# These get no names that exist: the calls that follow need the nodes, the clock, the callers and the session.
KEEP_RAW = "ChangeMachine ApplyPlan AdvanceClock RevokePrincipal RotatePrincipal LeavePrincipal EndSession"

PIECES = strategies.sampled_from([{}, {"header": {}}, {"itemId": "AA=="}, []]).map(envelope) | strategies.binary()
schemathesis.openapi.media_type(STREAM, strategies.lists(PIECES, max_size=3).map(b"".join))


def test_no_generated_call_gets_a_server_error_or_an_answer_outside_the_schema(tmp_path):
    with running(tmp_path, "--samples") as trial:
        caller = Caller(trial)
        for operation in (found.ok() for found in caller.schema.get_all_operations()):
            # Any text and any bytes fit the schema of the calls with plain bytes, so nothing can break it.
            is_json = JSON in operation.get_request_payload_content_types()
            for mode in GenerationMode if is_json else [GenerationMode.POSITIVE]:
                for case in examples(operation, mode):
                    caller.try_out(case)
    print(f"{caller.count} requests; {len(caller.done)} of {len(caller.roles)} calls succeeded at least once")
    assert not caller.faults, "\n\n".join(caller.faults.values())
    assert len(caller.roles) == len(trial.document["paths"])
    assert len(caller.done) > len(caller.roles) / 4 and {"Read", "ReadBytes"} <= caller.done


def examples(operation, mode):
    cases = []

    @hypothesis.seed(operation.label)
    @hypothesis.settings(
        max_examples=EXAMPLES + 1,
        database=None,
        deadline=None,
        phases=[hypothesis.Phase.generate],
        suppress_health_check=list(hypothesis.HealthCheck),
    )
    @hypothesis.given(operation.as_strategy(generation_mode=mode))
    def collect(case):
        cases.append(case)

    collect()
    # The first is the simplest: an empty message, or a body that is the same for every call.
    return cases if mode.is_positive else cases[1:]


class Caller:
    def __init__(self, trial):
        self.trial, self.count, self.roles, self.done, self.faults = trial, 0, {}, set(), {}
        self.document = copy.deepcopy(trial.document)
        # Otherwise most requests would have an unknown field, and an answer could have any.
        for message in self.document["components"]["schemas"].values():
            message["additionalProperties"] = False
        self.known = known_names(trial)
        self.sessions = {who: requests.Session() for who in ROLES.split()}
        for session in self.sessions.values():
            session.trust_env = False
        self.schema = schemathesis.openapi.from_dict(self.document)

    def try_out(self, case):
        name = case.operation.definition.raw["operationId"]
        is_object = isinstance(case.body, dict)
        if is_object:
            case.body = {field: value for field, value in case.body.items() if field not in NEVER_SENT}
        self.send(name, case)
        if is_object and name not in KEEP_RAW.split() and case.media_type == JSON:
            schema = case.operation.definition.raw["requestBody"]["content"][JSON]["schema"]
            case.body = self.with_known_names(case.body, schema)
            self.send(name, case)
        elif case.media_type == STREAM:
            schema = case.operation.definition.raw["requestBody"]["content"][STREAM]["x-envelopes"]
            case.body = envelope(self.with_known_names({}, schema))
            self.send(name, case)
        elif case.path_parameters:
            case.path_parameters = {field: hexed(self.known[field]) for field in case.path_parameters}
            self.send(name, case)

    def with_known_names(self, body, schema):
        link = schema.get("allOf", [schema])[0].get("$ref")
        if not link or not isinstance(body, dict):
            return body
        fields = self.document["components"]["schemas"][link.rsplit("/", 1)[1]]["properties"]
        body = {field: self.with_known_names(value, fields.get(field, {})) for field, value in body.items()}
        return body | {field: value for field, value in keyed(**self.known).items() if field in fields}

    def send(self, name, case):
        """Sends the case as one role after another until one may make the call, which then comes first."""
        roles = self.roles.setdefault(name, ROLES.split())
        for who in list(roles):
            if self.reason(name, case, who) not in ("ROLE_NOT_ALLOWED", "OUTSIDE_GRANT"):
                return
            if len(roles) > 1:
                roles.remove(who)

    def reason(self, name, case, who):
        self.count += 1
        tls = {"cert": self.trial.identity(who), "verify": str(self.trial.folder / "pki/client-ca.pem")}
        answer = case.call(self.trial.url(""), self.sessions[who], timeout=PATIENCE_SECONDS, **tls)
        error = json.loads(answer.content) if answer.status_code >= 400 else {}
        try:
            if answer.headers["content-type"] == [STREAM]:
                case.validate_response(answer, checks=CHECKS)
                error = self.error_of_stream(case, answer.content)
            else:
                case.validate_response(answer, checks=[*CHECKS, checks.response_schema_conformance])
        except (AssertionError, jsonschema_rs.ValidationError, schemathesis.errors.FailureGroup) as fault:
            self.faults.setdefault(name, f"{name} as {who}, {case.body!r:.2000}: {fault}")
        if not error:
            self.done.add(name)
        return error.get("reason")

    def error_of_stream(self, case, body):
        """schemathesis does not look into envelopes."""
        messages, end = opened(body)
        schema = case.operation.definition.raw["responses"]["200"]["content"][STREAM]["x-envelopes"]
        validator = jsonschema_rs.Draft4Validator(schema | {"components": self.document["components"]})
        for message in messages:
            validator.validate(message)
        error = end.get("error", {})
        assert error.get("code") not in ("internal", "unknown", "data_loss", "unavailable"), error
        return error


def known_names(trial):
    """For each field that names something, a value that the cluster knows, or that has the right form."""
    request = trial.call("legal", "ShowRequest", {"requestId": "REQ-1"})["request"]
    item = request["itemIds"][0]
    return {
        "itemId": item,
        "itemIds": [item],
        "sessionId": trial.call("archivist", "BeginCopyOut", keyed(requestId="REQ-1"))["sessionId"],
        "caseId": "城执罚〔示例〕147号",
        "holdId": "周建国行政复议",
        "requestId": "REQ-2",
        "activityId": "HD-0004",
        "deviceId": "D1",
        "unitId": "U1",
        "principalId": "recorder",
        "disposalId": "DSP-1",
        "removalId": "RMV-1",
        "correctionId": "COR-1",
        "drawId": "DRAW-1",
        "holderId": "station/1",
        "reason": "review",
        "pageToken": "",
    }
