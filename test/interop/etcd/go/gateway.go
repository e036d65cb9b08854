// etcd's JSON gateway as a program of its own. It turns the requests of the random comparison into gRPC calls with etcd's
// generated code, so a wrong field number in the bridge cannot cancel out.
package main

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/runtime"
	election "go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb/gw"
	lock "go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb/gw"
	core "go.etcd.io/etcd/etcdserver/etcdserverpb/gw"
	"google.golang.org/grpc"
)

// serveGateway prints its URL, and serves until it is killed.
func serveGateway(endpoint string) {
	connection := must(grpc.Dial(endpoint, grpc.WithInsecure(), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30))))
	routes := runtime.NewServeMux()
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		core.RegisterKVHandler,
		core.RegisterWatchHandler,
		core.RegisterLeaseHandler,
		core.RegisterClusterHandler,
		core.RegisterMaintenanceHandler,
		core.RegisterAuthHandler,
		lock.RegisterLockHandler,
		election.RegisterElectionHandler,
	} {
		check(register(context.Background(), routes, connection))
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Printf("http://%s\n", listener.Addr())
	check(http.Serve(listener, routes))
}
