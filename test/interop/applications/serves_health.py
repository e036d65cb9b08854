"""A gRPC server with the health protocol. Arguments: key and certificate. Prints its plain port and its TLS port."""
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

# On the wire these equal HealthCheckRequest and HealthCheckResponse, which Debian does not package.
from google.protobuf.wrappers_pb2 import Int32Value, StringValue

SERVING, NOT_SERVING = 1, 2
STATUSES = {"": SERVING, "x" * 200: SERVING, "shop.Orders": NOT_SERVING}


def check(request: StringValue, context: grpc.ServicerContext) -> Int32Value:
    if request.value not in STATUSES:
        context.abort(grpc.StatusCode.NOT_FOUND, "unknown service")
    return Int32Value(value=STATUSES[request.value])


method = grpc.unary_unary_rpc_method_handler(check, StringValue.FromString, Int32Value.SerializeToString)
health = grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": method})
server = grpc.server(ThreadPoolExecutor(4), [health])
credentials = grpc.ssl_server_credentials([tuple(Path(name).read_bytes() for name in sys.argv[1:3])])
ports = server.add_insecure_port("127.0.0.1:0"), server.add_secure_port("127.0.0.1:0", credentials)
server.start()
print("ports %d %d" % ports, flush=True)
server.wait_for_termination()
