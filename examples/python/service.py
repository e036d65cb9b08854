# service.py: an instance of the service "hello".
import json, signal, sys, threading, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from synod import SynodError, send

class Hello(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"hello from {port}".encode())

def tell_synod(method, path, body=None, more={}):
    """Only logs a failure, and returns None, because the instance can serve its clients without Synod."""
    try:
        status, text = send(method, path, body and json.dumps(body), more, timeout=7)  # leaves time to renew in the ttl
        if status <= 201:
            return json.loads(text)
        print(text, file=sys.stderr)
    except SynodError as error:
        print(error, file=sys.stderr)

server = ThreadingHTTPServer(("127.0.0.1", 0), Hello)
port = server.server_port
threading.Thread(target=server.serve_forever, daemon=True).start()
end = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: end.set())
name = f"hello-{port}"
is_registered = False  # so the first request replaces what an earlier process has left
while not end.is_set():
    next_renewal = time.monotonic() + 5
    if is_registered:  # a renewal keeps what an operator has changed, and a PUT would undo it
        may_wait = {"Synod-Renewal": "wait"}  # the renewals of many instances then share a write, which costs less
        results = tell_synod("POST", "/services", {"renew": [{"service": "hello", "instance": name}]}, may_wait)
        is_registered = results is None or results["renew"][0]["status"] != 404
    if not is_registered:
        fields = {"address": "127.0.0.1", "port": port, "ttl": 15}
        is_registered = tell_synod("PUT", f"/services/hello/{name}", fields) is not None
    end.wait(next_renewal - time.monotonic())
tell_synod("DELETE", f"/services/hello/{name}")  # after the last renewal, which would register it again
