"""Uses python3-etcd3 on an empty store, and prints the result of each step. The output must be equal for etcd and the bridge.

The library has a lock, but no election. Usage: /usr/bin/python3 uses_etcd3.py HOST PORT
"""

import itertools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import etcd3
import grpc
import tenacity

# Long enough that no lease ends because the machine is slow.
LONG_TTL = 600


def with_old_wait(retry):
    """The lock of version 0.12.0 expects the arguments that tenacity passed to `wait` before its version 7."""
    return lambda wait, **rest: retry(wait=lambda retry_state: wait(0, retry_state.seconds_since_start), **rest)


if not hasattr(tenacity, "compat"):
    tenacity.retry = with_old_wait(tenacity.retry)


def say(step, *results):
    print(f"{step}:", *results, flush=True)


def shown(value, meta):
    return meta and (meta.key, value, meta.create_revision, meta.mod_revision, meta.version)


def refusal(call):
    try:
        return call()
    except grpc.RpcError as error:
        return error.code(), error.details()
    except etcd3.exceptions.Etcd3Exception as error:
        return type(error).__name__


def keys(client):
    for key in ("k/b", "k/ä", "k/a"):
        client.put(key, b"\x00\xff" + key.encode())
    say("get", shown(*client.get("k/a")), shown(*client.get("k/none")))
    say("prefix", [shown(*one) for one in client.get_prefix("k/", sort_order="descend", sort_target="mod")])
    say("keys only", [shown(*one) for one in client.get_all(keys_only=True)])
    say("create", client.put_if_not_exists("k/c", "1"), client.put_if_not_exists("k/c", "2"))
    say("replace", client.replace("k/c", "1", "3"), client.replace("k/c", "1", "4"))
    t = client.transactions
    nested = t.txn([t.version("k/c") > 1], [t.put("k/d", "then")], [t.put("k/d", "else")])
    succeeded, responses = client.transaction([t.mod("k/c") > 0], [t.get("k/c"), nested], [])
    say("transaction", succeeded, shown(*responses[0][0]), shown(*client.get("k/d")))
    say("delete", client.delete("k/d"), client.delete("k/d"), client.delete_prefix("k/").deleted)
    say("empty key", refusal(lambda: client.put("", "")))


def watches(client):
    first = client.put("w/a", "1").header.revision
    events, cancel = client.watch_prefix("w/", start_revision=first, prev_kv=True)
    client.put("w/a", "2")
    client.delete("w/a")
    for event in itertools.islice(events, 3):
        say("watch", type(event).__name__, event.key, event.value, event.prev_value, event.mod_revision)
    cancel()
    say("watch once", client.watch_once("w/a", start_revision=first + 1).value)
    client.compact(first + 1)
    say("compacted again", refusal(lambda: client.compact(first)))
    try:
        next(client.watch("w/a", start_revision=first)[0])
    except etcd3.exceptions.RevisionCompactedError as error:
        say("compacted watch", error.compacted_revision)


def leases(client):
    lease = client.lease(LONG_TTL, lease_id=77)
    client.put("leased", "", lease=lease)
    say("lease", lease.id, lease.granted_ttl, lease.remaining_ttl > 0, list(lease.keys))
    say("renewed", [response.TTL for response in lease.refresh()])
    say("same id", refusal(lambda: client.lease(LONG_TTL, lease_id=77)))
    lease.revoke()
    say("revoked", client.get("leased"), lease.remaining_ttl, [response.TTL for response in lease.refresh()])


def locks(client):
    first, second = client.lock("lock", LONG_TTL), client.lock("lock", LONG_TTL)
    say("lock", first.acquire(), first.is_acquired(), second.is_acquired())
    say("lock renewed", [response.TTL for response in first.refresh()])
    say("released by another", second.release(), first.is_acquired())
    with ThreadPoolExecutor() as threads:
        watching = set(client.watcher._callbacks)
        acquired = threads.submit(second.acquire, timeout=None)
        # The library would miss a release between its attempt and its watch.
        while set(client.watcher._callbacks) <= watching and not acquired.done():
            time.sleep(0.02)
        say("taken by another", acquired.done(), second.is_acquired(), first.is_acquired())
        say("handed over", first.release(), acquired.result(), second.is_acquired())
    second.lease.revoke()
    say("lock after a revocation", second.is_acquired(), first.acquire(), first.release())


def cluster(client):
    status = client.status()
    say("status", status.db_size > 0, status.leader.id in [member.id for member in client.members])
    say("alarms", list(client.list_alarms()))


with etcd3.client(sys.argv[1], int(sys.argv[2])) as connected:
    for part in (keys, watches, leases, locks, cluster):
        part(connected)
