"""The lines from a dock to the nodes. They count bytes, so that a fault comes in the middle of a film."""

import contextlib
import socket
import threading
import time


class Network:
    def __init__(self, cluster):
        self.moved_bytes, self.seconds_per_mib, self.is_cut = 0, 0, False
        self.fault, self.fault_at, self.lock = None, 0, threading.Lock()
        self.listeners = [socket.create_server(("127.0.0.1", 0)) for _ in cluster.endpoints]
        for listener in self.listeners:
            # Left to grow, the buffer can swallow a whole film, and a slow line would look like a silent one.
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 18)
        self.connections = []
        self.context = cluster.context_with([listener.getsockname()[1] for listener in self.listeners])
        for node, endpoint in enumerate(cluster.endpoints):
            threading.Thread(target=self.accept, args=(node, endpoint), daemon=True).start()

    def after(self, count, fault):
        """Calls `fault` with the index of the node that is in use after so many more bytes."""
        self.fault_at, self.fault = self.moved_bytes + count, fault

    def cut(self, _node):
        """From now on bytes vanish, and nobody is told."""
        self.is_cut = True

    def reset(self, _node=None):
        shut(*self.connections)
        self.is_cut = False

    def close(self):
        shut(*self.listeners, *self.connections)

    def accept(self, node, endpoint):
        with contextlib.suppress(OSError):
            while True:
                near, _ = self.listeners[node].accept()
                try:
                    far = socket.create_connection(tuple(endpoint.split(":")))
                except ConnectionError:
                    near.close()
                    continue
                self.connections += [near, far]
                for ends in ((near, far), (far, near)):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.carry, args=(node, *ends), daemon=True).start()

    def carry(self, node, source, sink):
        with source, contextlib.suppress(OSError):
            while piece := source.recv(1 << 16):
                with self.lock:
                    self.moved_bytes += len(piece)
                    if self.fault and self.moved_bytes >= self.fault_at:
                        fault, self.fault = self.fault, None
                        fault(node)
                if not self.is_cut:
                    sink.sendall(piece)
                    time.sleep(self.seconds_per_mib * len(piece) / (1 << 20))
        shut(sink)


def shut(*sockets):
    for one in sockets:
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)
