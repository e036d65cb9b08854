# nightly.py: makes the reports of one day under a lock, and stops if it loses the lock.
import contextlib, datetime, json, sys, threading, time
from synod import SynodError, send

day = sys.argv[1] if len(sys.argv) > 1 else datetime.date.today().isoformat()
ttl = 30
held_until = -1  # by time.monotonic(). Each renewal moves it

def check_lock():
    """Ends the job unless it surely holds the lock. Returns the seconds for which that remains sure."""
    left = held_until - time.monotonic()
    if left <= 0:
        raise SystemExit("the lock is lost, so the work stops")
    return left

def make_report(part):
    for _ in range(3):
        check_lock()
        time.sleep(0.1)  # a step of your work, which must end within a fifth of the ttl
    return f"{part} of {day}"

def renew():
    global held_until
    asked = time.monotonic()
    status, text = send("PUT", f"/locks/nightly/{token}", timeout=ttl / 3)
    if status == 200:
        held_until = asked + ttl * 4 / 5
        return
    print("the renewal failed:", text, file=sys.stderr)
    if status in (404, 412):
        held_until = -1

def keep_renewing():
    while not finished.wait(ttl / 6):
        with contextlib.suppress(SynodError):  # check_lock notices if the renewals fail for too long
            renew()

status, text = send("POST", "/locks/nightly", json.dumps({"ttl": ttl}))
if status == 409:
    print("another machine is working")
    sys.exit()
if status != 201:
    raise SystemExit(text)
token = json.loads(text)["token"]
finished = threading.Event()
try:
    renew()  # the response to a retried POST does not say how old the lock is
    threading.Thread(target=keep_renewing, daemon=True).start()
    for part in ["orders", "refunds"]:
        key = f"/kv/reports/{day}/{part}"
        if send("GET", key, timeout=check_lock())[0] == 200:
            continue
        report = make_report(part)
        status, text = send("PUT", key, report, {"If-Lock": f"nightly;{token}"}, timeout=check_lock())
        if status != 201:
            print(f"did not store {part}: {text}")
            sys.exit(1)
        print(f"stored {part}", flush=True)
finally:
    finished.set()
    with contextlib.suppress(SynodError):  # without a release, the lock expires
        send("DELETE", f"/locks/nightly/{token}", timeout=10)
