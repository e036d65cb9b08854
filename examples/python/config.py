# config.py: prints the configuration, and every new one.
import base64, http.client, json, math, sys, time, urllib.request
from synod import HEADERS, SYNOD, SynodError, send, urlopen

def use(value):
    print(value, flush=True)

def read():
    """Uses the current value, and returns the place in the history of the store at which a watch continues."""
    response = send("GET", "/kv/config", timeout=math.inf)
    status, text = response
    if status == 200:
        use(text)
    elif "Synod-Revision" not in response.headers:  # a key that does not exist yet has the header too
        raise SynodError(text)
    return int(response.headers["Synod-Revision"]) + 1

place = read()
while True:
    try:
        if place is None:
            place = read()
        request = urllib.request.Request(f"{SYNOD}/watch?key=config&events=put&place={place}", headers=HEADERS)
        event = {}
        for line in urlopen(request, timeout=30):  # the stream says something every 10 s
            name, _, value = line.decode(errors="replace").rstrip("\n").partition(": ")
            event[name] = value
            if line != b"\n":
                continue
            if event.get("event") == "changes":
                for change in json.loads(event["data"])["events"]:
                    is_binary = change.get("encoding") == "base64"
                    use(base64.b64decode(change["value"]) if is_binary else change["value"])
            place = None if event.get("event") == "compacted" else event.get("id", place)
            event = {}
    except (OSError, http.client.HTTPException, SynodError) as error:
        if getattr(error, "code", None) == 410:
            place = None  # this history is gone: read the key again
        print(error, "- connecting again", file=sys.stderr)
    time.sleep(1)
