"""Ends TLS in front of PostgreSQL, for one client at a time. Unlike that server, and like many
hosted ones, it sends records of 16 KB."""

import contextlib
import os
import select
import socket
import ssl
import subprocess
import threading
import time


def relay(client, server):
    while True:
        ready = select.select([client, server], [], [])[0][0]
        time.sleep(0.05)  # what has arrived by then is passed on in one piece
        data = ready.recv(1 << 20)
        if not data:
            return
        (server if ready is client else client).sendall(data)


def serve(listener, context, port):
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as plain:
            plain.recv(8)  # asks for TLS
            plain.send(b"S")
            with (context.wrap_socket(plain, server_side=True) as client,
                  socket.create_connection(("127.0.0.1", port)) as server):
                relay(client, server)


def start(folder, port):
    """Returns the port at which it serves, until this process ends."""
    pem = os.path.join(folder, "proxy.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=db", "-keyout", pem,
                    "-out", pem], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    listener = socket.create_server(("127.0.0.1", 0))
    threading.Thread(target=serve, args=(listener, context, port), daemon=True).start()
    return listener.getsockname()[1]
