"""Increments a shared counter with Python's standard library alone: python3 counter.py [TIMES]"""

from __future__ import annotations

import os
import random
import sys
import time
import uuid
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.request import HTTPRedirectHandler, Request, build_opener

URL = os.environ.get("SYNOD_URL", "http://127.0.0.1:8787") + "/kv/counter"
TOKEN = os.environ.get("SYNOD_TOKEN")


class NoRedirects(HTTPRedirectHandler):
    """urllib would send the token to the new address."""

    def redirect_request(self, request: Request, body: object, status: int, reason: str, headers: object, target: str) -> None:
        sys.exit(f"{request.full_url} redirects to {target}: check SYNOD_URL")


urlopen = build_opener(NoRedirects).open


def call(method: str, headers: dict[str, str], body: bytes | None = None) -> tuple[int, str, str]:
    """Returns status, ETag and body. Repeats the same request while Synod is away."""
    # On a custom domain, Cloudflare's browser integrity check refuses urllib's own User-Agent.
    headers = {**headers, "User-Agent": "synod-example"}
    if TOKEN:
        headers = {**headers, "Authorization": f"Bearer {TOKEN}"}
    for attempt in range(6):
        try:
            with urlopen(Request(URL, body, headers, method=method), timeout=6) as answer:
                return answer.status, answer.headers["ETag"], answer.read().decode()
        except HTTPError as answer:
            failure = answer.read().decode()
            if answer.code < 500 and answer.code != 429:
                return answer.code, "", failure
        except (OSError, HTTPException) as error:
            failure = str(error)
        time.sleep(random.uniform(0, 0.1 * 2**attempt))
    sys.exit(f"{method} {URL} has an unknown outcome: {failure}")


def increment() -> int:
    while True:
        status, etag, body = call("GET", {})
        if status == 200:
            count, condition = int(body) + 1, {"If-Match": etag}
        elif status == 404:
            count, condition = 1, {"If-None-Match": "*"}
        else:
            sys.exit(body)
        # With the key, a retry after a lost answer returns the outcome of the first attempt.
        status, _, body = call("PUT", {**condition, "Idempotency-Key": str(uuid.uuid4())}, str(count).encode())
        if status in (200, 201):
            return count
        if status != 412:  # 412: another process was faster, so read again.
            sys.exit(body)


for _ in range(int(sys.argv[1]) if len(sys.argv) > 1 else 1):
    print(increment())
