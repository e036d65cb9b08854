# counter.py [TIMES]: increments a shared counter, and loses no increment of a rival.
import sys
from synod import send

def increment():
    while True:
        read = send("GET", "/kv/counter")
        status, text = read
        if status == 200:
            count, condition = int(text) + 1, {"If-Match": read.headers["ETag"]}
        elif status == 404:
            count, condition = 1, {"If-None-Match": "*"}
        else:
            raise SystemExit(text)
        status, text = send("PUT", "/kv/counter", str(count), condition)
        if status in (200, 201):
            return count
        if status != 412:  # 412: another process was faster, so read again
            raise SystemExit(text)

for _ in range(int(sys.argv[1]) if len(sys.argv) > 1 else 1):
    print(increment())
