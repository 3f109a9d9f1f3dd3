"""A proxy and an https front with a password for the time-stamp authority in argv[1], all on loopback.

It prints the proxy's address, leaves the root of its TLS certificate in root.pem, and ends with its standard input.
"""

import base64
import http.client
import ssl
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

REQUEST = "openssl req -x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:P-256"
LEAF = "-addext subjectAltName=DNS:tsa.invalid -addext basicConstraints=CA:false -CA root.pem -CAkey root.key"
for name, more in [("root", ""), ("leaf", LEAF)]:
    words = f"{REQUEST} -subj /CN={name} -keyout {name}.key -out {name}.pem {more}".split()
    subprocess.run(words, check=True, capture_output=True)
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
TLS.load_cert_chain("leaf.pem", "leaf.key")


class Handler(BaseHTTPRequestHandler):
    def do_CONNECT(self):
        self.send_response(200)
        self.end_headers()
        try:
            Handler(TLS.wrap_socket(self.connection, server_side=True), self.client_address, self.server)
        except ssl.SSLError as error:
            self.log_error("%s", error)

    def do_POST(self):
        request, reply = self.rfile.read(int(self.headers["content-length"])), b""
        if not isinstance(self.connection, ssl.SSLSocket):
            self.send_response(301)
            self.send_header("location", "https://tsa.invalid/new")
        elif self.headers["authorization"] != "Basic " + base64.b64encode(b"city:secret").decode():
            self.send_response(401)
        else:
            authority = http.client.HTTPConnection(urlsplit(sys.argv[1]).netloc)
            authority.request("POST", "/", request)
            reply = authority.getresponse().read()
            self.send_response(200)
        self.send_header("content-length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(f"http://127.0.0.1:{server.server_port}", flush=True)
sys.stdin.read()
