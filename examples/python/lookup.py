# lookup.py SERVICE: prints the healthy instances, nearest first.
import json, sys, urllib.parse
from synod import send

status, text = send("GET", "/services/" + urllib.parse.quote(sys.argv[1], safe=""))
if status != 200:
    raise SystemExit(text)
for one in json.loads(text)["instances"]:
    print(one["instance"], one["address"], one["port"])
