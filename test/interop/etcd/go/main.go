// The parts of the tests that use etcd's own Go code. They share one program, because the build takes longer than the
// tests. `../go-program.ts` builds it from Debian's golang-etcd-server-dev.
package main

import (
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func main() {
	switch arguments := os.Args[2:]; os.Args[1] {
	case "client":
		useClient(arguments[0])
	case "gateway":
		serveGateway(arguments[0])
	case "load":
		generateLoad(arguments)
	default:
		check(fmt.Errorf("unknown command %q", os.Args[1]))
	}
}

func connect(endpoint string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: time.Minute}))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
