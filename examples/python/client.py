# client.py: calls the nearest instance that answers.
import json, sys, time, urllib.request
from synod import send

for _ in range(10):
    status, text = send("GET", "/services/hello")
    if status != 200:
        raise SystemExit(text)
    for one in json.loads(text)["instances"]:
        try:
            with urllib.request.urlopen(f"http://{one['address']}:{one['port']}/", timeout=2) as answer:
                print(answer.read().decode())
                sys.exit()
        except OSError:
            print(one["instance"], "does not answer", file=sys.stderr)
    time.sleep(1)
raise SystemExit("no instance of hello answers")
