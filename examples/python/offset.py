# offset.py: measures how far this machine's clock is behind Synod's.
import json, time
from synod import send

def measure():
    t1 = time.time() * 1000
    status, text = send("GET", "/time")
    t4 = time.time() * 1000
    if status != 200:
        raise SystemExit(text)
    reading = json.loads(text)
    t2, t3 = reading["t2"], reading["t3"]
    delay = (t4 - t1) - (t3 - t2)
    offset = ((t2 - t1) + (t3 - t4)) / 2
    return delay, offset, delay / 2 + reading["radius_ms"]

delay, offset, error = min(measure() for _ in range(4))  # the shortest delay has the smallest error
print(f"offset {offset:.1f} ms, delay {delay:.1f} ms, error at most {error:.1f} ms")
