"""Runs commit.py and three participants under faults. SYNOD_URL must be a Synod under test, whose clock can skip.

Usage: python3 scenarios.py [TEST...], with examples/python in PYTHONPATH.
"""
import contextlib, io, json, sqlite3, subprocess, sys, tempfile, threading, time, unittest, urllib.request
import commit, participant, synod

DAY = 86400
# The requests of a transaction that commits: the begin, three prepares, the outcome, three commits and the end.
REQUESTS = range(9)
BEGIN, OUTCOME = 0, 4

real_time, real_open = time.time, synod.urlopen


class Crash(BaseException):
    """Ends a coordinator, which cannot catch it."""


class Scenarios(unittest.TestCase):
    def setUp(self):
        self.skipped, self.fault, self.down, self.unanswered, self.orders = 0, None, set(), 0, 0
        self.control("reset", {})
        time.time = lambda: real_time() + self.skipped
        time.sleep = lambda _: None
        synod.urlopen = urllib.request.urlopen = self.open
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.shops = [self.enterContext(participant.listen(f"{folder}/{n}.db", 100)) for n in range(3)]
        self.urls = [f"http://127.0.0.1:{shop.server_port}" for shop in self.shops]
        for shop in self.shops:
            threading.Thread(target=shop.serve_forever, args=[0.01], daemon=True).start()
            self.addCleanup(shop.shutdown)

    def control(self, action, body):
        real_open(f"{synod.SYNOD}/_test/{action}", json.dumps(body).encode()).close()
        with real_open(f"{synod.SYNOD}/time") as response:
            self.skipped = json.load(response)["t3"] / 1000 - real_time()

    def advance(self, seconds):
        self.control("advance", {"seconds": seconds})

    def open(self, request, timeout):
        """Sends each request of the coordinator. It waits longer than asked, so that a slow machine is no fault."""
        if any(request.full_url.startswith(url + "/") for url in self.down):
            self.unanswered += 1
            raise TimeoutError("timed out")

        def deliver(is_new_write=False):
            if is_new_write:
                request.remove_header("Idempotency-key")
            return real_open(request, timeout=60)

        if self.fault is None:
            return deliver()
        left, act = self.fault
        self.fault = (left - 1, act) if left > 0 else None
        return deliver() if left > 0 else act(deliver)

    def new_id(self):
        self.orders += 1
        return f"{int(time.time())}-order-{self.orders:04}"

    def run_with(self, id, at, act):
        """Runs a transaction whose request number `at` is left to `act`."""
        self.fault = (at, act)
        try:
            return commit.run(id, self.urls)
        finally:
            self.assertIsNone(self.fault, "the fault has not happened")

    def states(self, id):
        def state(shop):
            with contextlib.closing(sqlite3.connect(shop.database)) as db:
                return dict(db.execute("SELECT id, state FROM orders")).get(id)
        return [state(shop) for shop in self.shops]

    def keys(self):
        return [entry["key"] for entry in json.loads(synod.send("GET", "/kv")[1])["keys"]]

    def listed(self):
        return {name: [(one["id"], one["outcome"]) for one in items] for name, items in commit.report().items()}

    def expect_applied(self, outcomes):
        for id, outcome in outcomes.items():
            self.assertEqual(self.states(id), [{"commit": "committed", "abort": "aborted"}[outcome]] * 3, id)

    def expect_finished(self, outcomes):
        self.expect_applied(outcomes)
        listed = self.listed()
        self.assertEqual((listed["open"], sorted(listed["outcomes"])), ([], sorted(outcomes.items())))

    def pause_each(self, meanwhile):
        """Pauses one coordinator before each request, and wakes them after `meanwhile`. Returns their results by ID."""
        results = {}

        def start(at):
            def pause(deliver):
                if at == BEGIN:  # a first copy of this request arrives before the pause
                    deliver().close()
                start(at + 1) if at + 1 in REQUESTS else meanwhile()
                # A retry after a day, or with another API token, is a new write.
                return deliver(is_new_write=at == BEGIN)

            id = self.new_id()
            results[id] = "too old"
            with contextlib.suppress(commit.TooOld):
                results[id] = self.run_with(id, at, pause)

        start(BEGIN)
        return results

    def recover(self):
        self.advance(commit.PATIENCE + 1)
        commit.recover()

    def test_command(self):
        def command(*words):
            done = subprocess.run([sys.executable, "-B", commit.__file__, *words], capture_output=True, text=True)
            return done.stdout + done.stderr

        self.shops[2].stock = 1
        first, second = self.new_id(), self.new_id()
        self.assertEqual([command("run", id, *self.urls) for id in (first, second, first)], ["commit\n", "abort\n", "commit\n"])
        self.expect_finished({first: "commit", second: "abort"})
        self.assertEqual(command("recover"), "")
        outcomes = json.loads(command("report"))["outcomes"]
        self.assertEqual([(one["id"], one["by"]) for one in outcomes], [(first, commit.AUTHOR), (second, commit.AUTHOR)])
        self.assertRegex(command("run", "order-7", *self.urls), "^an ID is a time")
        self.assertRegex(command("run", self.new_id()), "^the participants must be")

    def test_lost_response(self):
        def lose(deliver):
            deliver().close()
            raise ConnectionResetError("lost")

        outcomes = {self.new_id(): "abort" if BEGIN < at < OUTCOME else "commit" for at in REQUESTS}
        self.assertEqual({id: self.run_with(id, at, lose) for at, id in enumerate(outcomes)}, outcomes)
        self.recover()
        self.expect_finished(outcomes)

    def test_lost_coordinator(self):
        def crash(deliver):
            deliver().close()
            raise Crash

        outcomes = {self.new_id(): "abort" if at < OUTCOME else "commit" for at in REQUESTS}
        for at, id in enumerate(outcomes):
            self.assertRaises(Crash, self.run_with, id, at, crash)
        commit.recover()  # too early to act
        left = [(id, outcome.replace("abort", "undecided")) for id, outcome in outcomes.items()]
        self.assertEqual(self.listed()["open"], left[:-1])

        # An outcome counts for the hour in which it is decided, however old its transaction is.
        self.advance(7200)
        commit.recover()
        self.expect_applied(outcomes)
        self.expect_finished({id: outcome for id, outcome in outcomes.items() if outcome == "abort"})
        self.assertEqual({id: commit.run(id, self.urls) for id in outcomes}, outcomes)

        retried = self.new_id()
        self.assertRaises(Crash, self.run_with, retried, OUTCOME - 1, crash)
        self.assertEqual(commit.run(retried, self.urls), "commit")
        self.expect_applied({retried: "commit"})

    def test_slow_coordinator(self):
        results = self.pause_each(self.recover)
        self.assertEqual(list(results.values()), ["abort" if at <= OUTCOME else "commit" for at in REQUESTS])
        self.expect_finished(results)

    def test_coordinator_wakes_after_forgetting(self):
        def forget():
            self.recover()
            self.advance(2 * DAY)
            self.assertEqual(self.keys(), [])

        results = self.pause_each(forget)
        self.assertEqual(list(results.values()), ["too old" if at <= OUTCOME else "commit" for at in REQUESTS])
        for id in results:
            self.assertRaises(commit.TooOld, commit.run, id, self.urls)
        self.assertEqual(self.keys(), [])
        self.expect_applied({id: result.replace("too old", "abort") for id, result in results.items()})

    def test_participant_down_for_a_week(self):
        def fail_after_the_votes(deliver):
            self.down.add(self.urls[0])
            return deliver()

        committed, aborted = self.new_id(), self.new_id()
        self.assertEqual(self.run_with(committed, OUTCOME, fail_after_the_votes), "commit")
        self.assertEqual(commit.run(aborted, self.urls), "abort")
        self.advance(7 * DAY)
        self.unanswered = 0
        commit.recover()
        self.assertEqual(self.unanswered, 1, "each further request would delay the recovery by its timeout")
        self.assertEqual(self.listed(), {"open": [(committed, "commit"), (aborted, "abort")], "outcomes": []})
        self.assertEqual(self.states(committed), ["prepared", "committed", "committed"])
        self.assertEqual(commit.run(committed, self.urls), "commit")

        self.down.clear()
        commit.recover()
        self.assertEqual((self.states(committed), self.states(aborted)), (["committed"] * 3, ["aborted"] * 3))
        self.assertEqual(self.keys(), [])

    def test_clock_far_ahead(self):
        def crash(_):
            raise Crash

        self.skipped += 3 * DAY
        id = self.new_id()
        self.assertRaises(Crash, self.run_with, id, OUTCOME, crash)
        self.recover()  # on a machine with the right time
        self.expect_finished({id: "abort"})

        self.advance(2 * DAY)
        self.assertEqual(commit.run(id, self.urls), "abort")
        self.assertEqual(self.listed(), {"open": [], "outcomes": []}, "the transaction has begun again")

    def test_report_of_several_pages(self):
        commit.run(self.new_id(), self.urls)
        self.advance(3601)
        ids, now = [self.new_id() for _ in range(1001)], int(time.time())
        puts = [{"put": {"key": f"commit/outcomes/{now}/{id}", "value": '{"outcome":"commit"}'}} for id in ids]
        for part in (puts[:1000], puts[1000:]):
            synod.send("POST", "/batch", json.dumps({"operations": part}))
        self.assertEqual(self.listed(), {"open": [], "outcomes": [(id, "commit") for id in ids]})


unittest.main()
