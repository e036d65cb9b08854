# synod.py: sends a request until Synod answers it.
import http.client, os, sys, time, urllib.error, urllib.request, uuid

SYNOD = os.environ.get("SYNOD_URL", "http://127.0.0.1:8787")
# On a custom domain, Cloudflare's browser integrity check refuses urllib's own User-Agent.
HEADERS = {"Authorization": "Bearer " + os.environ.get("SYNOD_TOKEN", "none"), "User-Agent": "synod-example"}

class NoRedirects(urllib.request.HTTPRedirectHandler):  # urllib would repeat a POST as a GET, and report success
    def redirect_request(self, request, body, status, reason, headers, target):
        raise SystemExit(f"{request.full_url} redirects to {target}: check SYNOD_URL")

urlopen = urllib.request.build_opener(NoRedirects).open

def send(method, path, body=None, more={}):
    once = {"Idempotency-Key": str(uuid.uuid4()), "Content-Type": "application/json"}
    data = body.encode() if isinstance(body, str) else body
    for _ in range(20):
        request = urllib.request.Request(SYNOD + path, data, {**HEADERS, **once, **more}, method=method)
        try:
            with urlopen(request, timeout=40) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            if refused.code < 500 and refused.code != 429:
                text = refused.read().decode()
                # A few routes, such as POST /limits, cannot recognise a retry, and so refuse the key.
                if '"code":"invalid-header"' in text and once.pop("Idempotency-Key", None):
                    continue
                return refused.code, text
            print(method, path, refused, file=sys.stderr)
            time.sleep(int(refused.headers.get("Retry-After", 0)))
        except (OSError, http.client.HTTPException) as error:
            print(method, path, error, file=sys.stderr)
        time.sleep(0.5)
    raise SystemExit("Synod does not answer")
