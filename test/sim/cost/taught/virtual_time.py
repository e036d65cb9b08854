"""Runs program.py in the simulator's time, and sends its requests to the simulated Synod. python.ts is the other side."""
calls, results = open("calls", "w"), open("results")  # first, because the other side blocks until they are open

import base64, http.client, io, json, os, runpy, sys, threading, time, urllib.error, urllib.request, urllib.response

def receive():
    global now
    answer = json.loads(results.readline() or os._exit(0))  # the simulation has ended
    now = answer["now"]
    return answer["result"]

def call(**message):
    assert threading.current_thread() is threading.main_thread(), "only the main thread is simulated"
    print(json.dumps(message), file=calls, flush=True)
    return receive()

class Body(io.RawIOBase):
    """The body of the last response."""
    rest = b""

    def readable(self):
        return True

    def readinto(self, buffer):
        data = self.rest or base64.b64decode(call(type="read"))
        part, self.rest = data[:len(buffer)], data[len(buffer):]
        buffer[:len(part)] = part
        return len(part)

def open_url(_opener, request, data=None, timeout=None):
    body = request.data and request.data.decode()
    head = call(type="request", method=request.get_method(), path=request.selector, headers=request.headers, body=body)
    headers = http.client.HTTPMessage()
    for name, value in head["headers"]:
        headers[name] = value
    if head["status"] >= 400:
        raise urllib.error.HTTPError(request.full_url, head["status"], "", headers, io.BufferedReader(Body()))
    return urllib.response.addinfourl(io.BufferedReader(Body()), headers, request.full_url, head["status"])

def wait(event, timeout=None, real_wait=threading.Event.wait):
    if timeout is None:
        return real_wait(event)
    time.sleep(timeout)
    return event.is_set()

urllib.request.OpenerDirector.open = open_url
threading.Event.wait = wait
time.sleep = lambda seconds: call(type="sleep", seconds=seconds)
time.time = time.monotonic = lambda: now
time.time_ns = lambda: round(now * 1000) * 1_000_000

receive()
sys.path.insert(0, sys.argv.pop(1))
runpy.run_path("program.py", run_name="__main__")
