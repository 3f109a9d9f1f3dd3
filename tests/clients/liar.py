"""A node that lies: it passes each call on to a real one, and changes the answers that `lies` names."""

import http.server
import importlib
import json
import ssl
import threading
from base64 import b64decode, b64encode
from concurrent.futures import ThreadPoolExecutor

import grpc
from google.protobuf import json_format
from google.rpc import error_details_pb2, status_pb2

ASSENT = "strongroom-assent-bin"


class Liar:
    def __init__(self, cluster, who):
        self.cluster, self.who, self.lies, self.calls = cluster, who, {}, []
        # The last request of each call, and the items that it says are gone, each with the reason.
        self.bodies, self.gone = {}, {}
        self.context = cluster.context_with([self.serve(cluster.folder / "nodes/n1/tls")])

    def answer(self, verb, path, body, headers):
        call = path.rsplit("/", 1)[1]
        status, answer = self.cluster.send(self.who, verb, path, body, headers)
        self.calls.append(call)
        self.bodies[call] = body
        if call == "FetchReceipt" and (reason := self.gone.get(b64decode(json.loads(body)["itemId"]).hex())):
            return 400, {"reason": reason, "message": "the item is gone", "retry": False}
        if status == 200 and call in self.lies:
            answer |= self.lies[call](answer)
        return status, answer


class HttpLiar(Liar):
    def serve(self, keys):
        liar = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                headers = {name: self.headers[name] for name in (ASSENT, "Content-Range") if name in self.headers}
                status, answer = liar.answer(self.command, self.path, body, headers)
                content = json.dumps(answer).encode()
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(content)))
                self.end_headers()
                self.wfile.write(content)

            do_PUT = do_POST

        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(keys / "server.pem", keys / "server.key")
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self.server.server_port

    def close(self):
        self.server.shutdown()
        self.server.server_close()


class GrpcLiar(Liar, grpc.GenericRpcHandler):
    def serve(self, keys):
        files = ("pki/client-ca.pem", f"identities/{self.who}.key", f"identities/{self.who}.pem")
        own = grpc.ssl_channel_credentials(*((self.cluster.folder / file).read_bytes() for file in files))
        self.channel = grpc.secure_channel(self.cluster.endpoints[0], own, [("grpc.enable_http_proxy", 0)])
        tls = grpc.ssl_server_credentials([((keys / "server.key").read_bytes(), (keys / "server.pem").read_bytes())])
        self.server = grpc.server(ThreadPoolExecutor(4), [self])
        port = self.server.add_secure_port("127.0.0.1:0", tls)
        self.server.start()
        return port

    def service(self, details):
        path = details.method
        area, call = path.split(".")[1], path.rsplit("/", 1)[1]
        if call == "Upload":
            return grpc.stream_stream_rpc_method_handler(lambda sent, _: self.channel.stream_stream(path)(sent))
        messages = importlib.import_module(f"strongroom.{area}.v1.{area}_service_pb2")
        headers = {name: b64encode(value) for name, value in details.invocation_metadata if name == ASSENT}

        def handle(request, context):
            status, answer = self.answer("POST", path, json_format.MessageToJson(request), headers)
            if status != 200:
                code = grpc.StatusCode.UNAVAILABLE if answer["retry"] else grpc.StatusCode.INVALID_ARGUMENT
                refusal = status_pb2.Status()
                refusal.details.add().Pack(error_details_pb2.ErrorInfo(reason=answer["reason"]))
                context.set_trailing_metadata([("grpc-status-details-bin", refusal.SerializeToString())])
                context.abort(code, answer["message"])
            return json_format.ParseDict(answer, getattr(messages, f"{call}Response")()).SerializeToString()

        return grpc.unary_unary_rpc_method_handler(handle, getattr(messages, f"{call}Request").FromString)

    def close(self):
        self.server.stop(0).wait()
        self.channel.close()
