# propose.py ID VALUE: proposes a value, and says whether it has won.
import json, sys, urllib.parse
from synod import send

status, text = send("PUT", "/decisions/" + urllib.parse.quote(sys.argv[1], safe=""), sys.argv[2])
if status not in (200, 201):
    raise SystemExit(text)
decision = json.loads(text)
result = "won" if decision["yours"] else "lost to"
sys.stdout.write(f"{result}: {decision['value']}\n")  # one write, so that the lines of rivals do not mix
