# service.py: an instance of the service "hello".
import json, signal, sys, threading, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from synod import SynodError, send

class Hello(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"hello from {port}".encode())

def tell_synod(method, body=None):
    """Only logs a failure, because the instance can serve its clients without Synod."""
    try:
        status, text = send(method, f"/services/hello/hello-{port}", body, timeout=7)  # leaves time to renew in the ttl
        if status > 201:
            print(text, file=sys.stderr)
    except SynodError as error:
        print(error, file=sys.stderr)

server = ThreadingHTTPServer(("127.0.0.1", 0), Hello)
port = server.server_port
threading.Thread(target=server.serve_forever, daemon=True).start()
end = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: end.set())
while not end.is_set():
    next_renewal = time.monotonic() + 5
    tell_synod("PUT", json.dumps({"address": "127.0.0.1", "port": port, "ttl": 15}))  # registers or renews
    end.wait(next_renewal - time.monotonic())
tell_synod("DELETE")  # after the last renewal, which would register it again
