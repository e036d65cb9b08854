# offset.py: measures how far this machine's clock is behind Synod's.
import http.client, json, time, urllib.parse, urllib.request
from synod import HEADERS, SYNOD

url = urllib.parse.urlsplit(SYNOD)
Connection = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
connection = Connection(url.netloc, timeout=40)
proxy = urllib.request.getproxies().get("https")  # HTTPS_PROXY, without a password
if proxy and url.scheme == "https" and not urllib.request.proxy_bypass(url.netloc):
    via = urllib.parse.urlsplit(proxy if "://" in proxy else "//" + proxy)
    connection = Connection(via.hostname, via.port, timeout=40)
    connection.set_tunnel(url.netloc)
connection.connect()  # a handshake during a measurement would distort the offset

def measure():
    t1 = time.time() * 1000
    connection.request("GET", url.path + "/time", headers=HEADERS)
    response = connection.getresponse()
    t4 = time.time() * 1000
    if response.status != 200:
        raise SystemExit(f"{response.status} {response.reason}: {response.getheader('Location') or response.read().decode()}")
    reading = json.load(response)
    t2, t3 = reading["t2"], reading["t3"]
    delay = (t4 - t1) - (t3 - t2)
    offset = ((t2 - t1) + (t3 - t4)) / 2
    return delay, offset, delay / 2 + reading["radius_ms"]

delay, offset, error = min(measure() for _ in range(8))  # the shortest delay has the smallest error
print(f"offset {offset:.1f} ms, delay {delay:.1f} ms, error at most {error:.1f} ms")
