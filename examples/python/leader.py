# leader.py: one of all running copies works.
import json, math, sys, time
from synod import SynodError, send

me = sys.argv[1]
ttl = 5  # seconds without a renewal after which the next copy leads

def work():
    print(me, "leads", flush=True)
    time.sleep(1)  # a step must end within half of the ttl

def campaign_and_lead():
    campaign = json.dumps({"value": me, "ttl": ttl, "wait": 30})
    status, text = send("POST", "/elections/reports", campaign, timeout=math.inf)
    if status in (409, 412):
        return  # another copy leads, or this one lost its turn
    if status != 201:
        raise SynodError(text)
    token = json.loads(text)["token"]
    while True:
        asked = time.monotonic()
        status, _ = send("PUT", f"/elections/reports/{token}", json.dumps({"value": me}), timeout=math.inf)
        if status != 200:
            return  # another copy may lead now
        while time.monotonic() < asked + ttl / 2:  # only a recent renewal allows work
            work()

while True:
    try:
        campaign_and_lead()
    except SynodError as error:
        print(error, file=sys.stderr)
        time.sleep(ttl)
