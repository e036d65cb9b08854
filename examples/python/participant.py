# participant.py FILE STOCK [PORT]: a participant for commit.py. It sells STOCK items, one for each transaction.
#
# The coordinator sends POST /prepare/ID with the order as JSON, and then POST /commit/ID or /abort/ID. The response is the
# state of that ID: prepared, committed or aborted. Requests can repeat, and arrive late or out of order. So a participant must:
# - store each state before it responds, in one transaction of its database with the work
# - keep a prepared ID until it is told the outcome, also after a restart, and never abort it by itself
# - keep the row of each ID, also of one that is aborted before it is prepared. Otherwise a late prepare holds an item for ever
import contextlib, re, sqlite3, sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

def take_step(database, stock, step, id):
    with contextlib.closing(sqlite3.connect(database)) as db, db:
        db.execute("BEGIN IMMEDIATE")
        db.execute("CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, state TEXT)")
        (state,) = db.execute("SELECT state FROM orders WHERE id = ?", [id]).fetchone() or ["unknown"]
        match state, step:
            case "unknown", "prepare":
                (taken,) = db.execute("SELECT count(*) FROM orders WHERE state != 'aborted'").fetchone()
                state = "prepared" if taken < stock else "aborted"
            case "prepared", "commit":
                state = "committed"
            case "unknown" | "prepared", "abort":
                state = "aborted"
            case _:
                return state
        db.execute("REPLACE INTO orders VALUES (?, ?)", [id, state])
        return state

class Participant(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))  # the order, which this shop does not need
        path = re.fullmatch(r"/(prepare|commit|abort)/(.+)", self.path)
        if path is None:
            return self.send_error(404)
        state = take_step(self.server.database, self.server.stock, *path.groups())
        self.send_response(200)
        self.end_headers()
        self.wfile.write(state.encode())

def listen(database, stock, port=0):
    server = ThreadingHTTPServer(("127.0.0.1", int(port)), Participant)
    server.database, server.stock = database, int(stock)
    return server

if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit("usage: participant.py FILE STOCK [PORT]")
    server = listen(*sys.argv[1:])
    sys.stdout.write(f"http://127.0.0.1:{server.server_port}\n")  # one write, so that the lines of several shops do not mix
    sys.stdout.flush()
    server.serve_forever()
