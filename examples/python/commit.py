# commit.py: a coordinator of two-phase commit. All participants commit a transaction, or all abort it.
#
#   commit.py run ID URL...   runs a transaction with the participants at these URLs, and prints its outcome
#   commit.py recover         finishes what lost coordinators and absent participants have left. Run it every minute
#   commit.py report          prints the open transactions, and the outcomes of the last hour
#
# A service imports the functions of the same names. Any number of coordinators can run them at once.
# An ID is a time in seconds since 1970 and a name, such as 1800000000-order-7. Take the time at which the order was placed,
# so that each retry has the same ID. participant.py says what a participant must do.
# An API token needs the rule default:keys:read,write:commit/*.
# A participant with a wrong URL never confirms. Once all others have the outcome, run `synod kv delete commit/open/ID`.
#
#   commit/open/ID            the participants and the outcome. It stays until all participants have confirmed the outcome
#   commit/state/ID           "undecided", "commit" or "abort". It keeps the ID from beginning twice, and expires
#   commit/outcomes/TIME/ID   the outcome and its author, sorted by the time of the outcome. It expires too
import http.client, json, re, socket, sys, time, urllib.error, urllib.request
from synod import SynodError, send

MAY_BEGIN = 3600  # seconds after the time in its ID. Do not raise it later, or a forgotten ID could begin again
KEEP = 86400  # seconds for which Synod keeps an outcome
PATIENCE = 60  # seconds for which `recover` leaves a transaction to its coordinator
AUTHOR = socket.gethostname()
CONFIRMATION = {"prepare": b"prepared", "commit": b"committed", "abort": b"aborted"}

class TooOld(Exception):
    """The transaction has finished and is forgotten, or it never began. Only its participants know which."""

def txn(body):
    status, text = send("POST", "/txn", json.dumps(body), timeout=30)
    if status == 200:
        return json.loads(text)
    if '"code":"expiry-passed"' in text:  # nothing was written
        return {"succeeded": False}
    raise SynodError(text)

def scan(prefix, start=""):
    """Yields the rest of each key after `prefix`, from `start` on, with its value."""
    while True:
        get = {"from": prefix + start, "to": prefix + "~", "limit": 1000}
        page = txn({"then": [{"get": get}]})["results"][0]["get"]
        for entry in page["keys"]:
            yield entry["key"].removeprefix(prefix), json.loads(entry["value"])
        if not page["more"]:
            return
        start = page["keys"][-1]["key"].removeprefix(prefix) + "\0"

def load(id):
    """Returns the record of a transaction. That of a finished one has no participants, because none is left to tell."""
    results = txn({"then": [{"get": {"key": f"commit/{kind}/{id}"}} for kind in ("open", "state")]})["results"]
    record, state = (result["get"]["keys"] for result in results)
    if record:
        return json.loads(record[0]["value"])
    if state:
        return {"participants": [], "outcome": state[0]["value"]}
    raise TooOld(f"{id} is too old to begin, and Synod has no outcome for it")

def last_begin(id):
    """The instant from which the transaction cannot begin, in milliseconds."""
    if not re.fullmatch(r"\d{10}-[\w.-]{1,200}", id, re.ASCII):
        raise ValueError(f"an ID is a time in seconds and a name, such as {int(time.time())}-order-7, and not {id!r}")
    return (int(id[:10]) + MAY_BEGIN) * 1000

def begin(id, participants):
    """Records the transaction before any participant prepares, so that `recover` finds all that may have."""
    record = {"participants": participants, "since": int(time.time()), "outcome": "undecided"}
    # An ID begins only once. Until `last_begin`, its state exists. From then on, Synod refuses this `expires`.
    began = txn({
        "if": [{"key": f"commit/state/{id}", "version": {"equal": 0}}],
        "then": [
            {"put": {"key": f"commit/state/{id}", "value": "undecided", "expires": last_begin(id)}},
            {"put": {"key": f"commit/open/{id}", "value": json.dumps(record)}},
        ],
    })["succeeded"]
    return record if began else load(id)

def decide(id, record, outcome):
    """Proposes an outcome. Returns the record with the outcome that holds, which can be another coordinator's."""
    now = int(time.time())
    record, expires = {**record, "outcome": outcome}, max(last_begin(id), (now + KEEP) * 1000)
    entry = json.dumps({"outcome": outcome, "by": AUTHOR})
    # Only an undecided record has the version 1. The condition "no outcome exists" would also hold for a forgotten one.
    won = txn({
        "if": [{"key": f"commit/open/{id}", "version": {"equal": 1}}],
        "then": [
            {"put": {"key": f"commit/open/{id}", "value": json.dumps(record)}},
            {"put": {"key": f"commit/state/{id}", "value": outcome, "expires": expires}},
            {"put": {"key": f"commit/outcomes/{now}/{id}", "value": entry, "expires": expires}},
        ],
    })["succeeded"]
    record = record if won else load(id)
    if record["outcome"] == "undecided":
        raise SynodError(f"the outcome of {id} had expired when it arrived: check this machine's clock, and try again")
    return record

def ask(url, step, id, absent, order=None):
    """Returns whether the participant confirms the step. One that does not respond joins `absent`, and is not asked again."""
    if url in absent:
        return False
    headers = {"Content-Type": "application/json", "User-Agent": "synod-example"}
    try:
        request = urllib.request.Request(f"{url}/{step}/{id}", json.dumps(order).encode(), headers)
        with urllib.request.urlopen(request, timeout=5) as response:
            return response.read().strip() == CONFIRMATION[step]
    except (OSError, ValueError, http.client.HTTPException) as error:
        print(f"{url}/{step}/{id}: {error}", file=sys.stderr)
        if not isinstance(error, urllib.error.HTTPError):
            absent.add(url)
        return False

def finish(id, record, absent):
    """Tells all participants the outcome. The transaction stays open until all have confirmed it, however long that takes."""
    confirmed = [ask(url, record["outcome"], id, absent) for url in record["participants"]]
    if confirmed and all(confirmed):
        try:
            txn({"then": [{"delete": {"key": f"commit/open/{id}"}}]})
        except SynodError as error:  # the outcome holds, and `recover` closes the transaction
            print(error, file=sys.stderr)

def run(id, participants, order=None):
    """Returns "commit" or "abort". After a SynodError or a crash, call it again with the same arguments. Can raise TooOld."""
    if not participants or not all(re.match(r"https?://", url) for url in participants):
        raise ValueError(f"the participants must be a list of one or more URLs, and not {participants!r}")
    record = begin(id, participants)
    if record["outcome"] == "undecided":
        all_prepared = all(ask(url, "prepare", id, set(), order) for url in record["participants"])
        record = decide(id, record, "commit" if all_prepared else "abort")
    finish(id, record, set())
    return record["outcome"]

def recover():
    """Aborts the old transactions without an outcome. That is safe even if their coordinator is only slow."""
    absent = set()
    for id, record in scan("commit/open/"):
        if abs(time.time() - record["since"]) < PATIENCE:  # abs: the coordinator's clock may be far ahead
            continue
        try:
            finish(id, decide(id, record, "abort") if record["outcome"] == "undecided" else record, absent)
        except TooOld:  # another coordinator has finished it since the scan
            pass

def report(seconds=3600):
    """Returns the open transactions, and the outcomes of the last `seconds`. Both lists begin with the oldest."""
    outcomes = scan("commit/outcomes/", str(int(time.time() - seconds)))
    return {
        "open": [{"id": id, **record} for id, record in scan("commit/open/")],
        "outcomes": [{"id": key[11:], "at": int(key[:10]), **entry} for key, entry in outcomes],
    }

if __name__ == "__main__":
    try:
        match sys.argv[1:]:
            case ["run", id, *participants]:
                print(run(id, participants))
            case ["recover"]:
                recover()
            case ["report"]:
                print(json.dumps(report()))
            case _:
                sys.exit("usage: commit.py run ID URL... | commit.py recover | commit.py report")
    except (SynodError, TooOld, ValueError) as error:
        sys.exit(str(error))
