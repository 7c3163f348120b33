"""A TCP relay, with which a broker can be cut off from its clients but not from its peers."""

import contextlib
import socket
import threading

from suitekit import launcher


class Relay:
    def __init__(self, broker: launcher.Node) -> None:
        self.target = broker.host, broker.port
        self.port = launcher.reserve_port()
        self.sockets = [socket.create_server((broker.host, self.port))]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = self.sockets[0].accept()[0]
                self.sockets.append(near)
                self.sockets.append(far := socket.create_connection(self.target))
                for pair in (near, far), (far, near):
                    pair[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=copy, args=pair, daemon=True).start()

    def cut(self) -> None:
        """Ends all connections, and refuses new ones."""
        for one in self.sockets:
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65_536):
            target.sendall(data)
        target.shutdown(socket.SHUT_RDWR)
