# config.py: prints the configuration, and every new one.
import http.client, json, sys, time, urllib.request
from synod import HEADERS, SYNOD, urlopen

def use(value):
    print(value, flush=True)

def ask(path):  # the stream says something every 10 s
    return urlopen(urllib.request.Request(SYNOD + path, headers=HEADERS), timeout=30)

place = None  # where to continue in the history of the store
while True:
    try:
        if place is None:
            read = ask("/kv/config")
            use(read.read().decode())
            place = int(read.headers["Synod-Revision"]) + 1
        event = {}
        for line in ask(f"/watch?key=config&events=put&place={place}"):
            name, _, value = line.decode().rstrip("\n").partition(": ")
            event[name] = value
            if line != b"\n":
                continue
            if event.get("event") == "changes":
                for change in json.loads(event["data"])["events"]:
                    use(change["value"])
            place = None if event.get("event") == "compacted" else event.get("id", place)
            event = {}
    except (OSError, http.client.HTTPException) as error:
        if getattr(error, "code", None) == 410:
            place = None  # this history is gone: read the key again
        print(error, "- connecting again", file=sys.stderr)
    time.sleep(1)
